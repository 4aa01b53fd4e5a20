"""A delayed term increment never lets a copy without an acknowledged change win a merge."""

from hashell.model.text.xml_format import parse
from hashell.stack.cib import admin_epoch
from tests.stack.cib.cluster import Cluster, has, result_of


class DelayingCluster(Cluster):
    """Can hold back one node's messages, in order, until the next membership."""

    sender, remaining, is_paused = "", 0, False

    def delay_from_increment(self, sender, number):
        self.sender, self.remaining, self.held = sender, number, []

    def step(self):
        sender, text, _ = self.queue[0]
        if sender == self.sender:
            self.remaining -= admin_epoch.is_increment(parse(text))
            if self.remaining <= 0:
                self.held.append(self.queue.popleft())
                return
        super().step()

    def settle(self):
        if not self.is_paused:
            super().settle()

    def deliver_in(self, *names):
        assert self.held
        self.sender, self.is_paused = "", True
        self.form(*names)
        self.is_paused = False
        self.queue.extendleft(reversed(self.held))
        self.settle()


def commit(net):
    net.create(net["n2"], "kept")
    net.wait(3)
    assert result_of(net["n2"]) == (0, "")


def check_commit_survives_merge(net, isolated):
    net.form(isolated)
    for name in "pqr":
        net.create(net[isolated], name, "crm_attribute")
    net.join(*net.all)
    net.wait(10)
    assert all(has(node.core.document, "kept") for node in net.all.values())


def test_increment_from_an_earlier_membership_loses_no_commit():
    net = DelayingCluster(5)
    net.delay_from_increment("n5", 1)
    net.form("n5", "n1", "n2", "n3")
    net.wait(1.2)
    net.deliver_in("n5")
    net.delay_from_increment("n1", 2)
    net.join("n1", "n2", "n3", "n4")
    net.wait(1.2)
    commit(net)
    net.deliver_in("n1", "n5")
    check_commit_survives_merge(net, "n5")


def test_member_that_missed_the_change_overtaking_its_increment_loses_no_commit():
    net = DelayingCluster(5)
    net.delay_from_increment("n1", 2)
    net.form("n1", "n2", "n3", "n4")
    net.wait(1.2)
    del net.nodes["n1"]  # still a member, but receives nothing
    commit(net)
    net.deliver_in("n1")
    check_commit_survives_merge(net, "n1")
