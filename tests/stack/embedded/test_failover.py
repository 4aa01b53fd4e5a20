"""A web site fails over between real daemons. This is the only whole cluster of the fast tier."""

from tests.patience import until
from tests.stack.embedded.test_daemon_kills import is_served, stage

__all__ = ["stage"]


async def test_the_survivor_fences_the_lost_node_and_serves_the_site(stage):
    await until(lambda: is_served(stage.url), "the site")
    lost = await stage.active()
    (survivor,) = set(stage.nodes.names) - {lost}
    await stage.nodes.kill_node(lost)
    await until(lambda: stage.web_server(survivor) and is_served(stage.url), "the site on the survivor")
    assert not stage.web_server(lost)
    async with stage.cluster(survivor) as cluster:
        assert (lost, "success") in [(event.target, event.state) for event in await cluster.fencing_history()]
