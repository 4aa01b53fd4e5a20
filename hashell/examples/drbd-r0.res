resource r0 {
    device /dev/drbd0;
    disk /dev/vg0/r0;
    meta-disk internal;

    disk {
        # Suspend writes when the peer is lost, until the fence-peer handler returns.
        fencing resource-and-stonith;
    }
    net {
        protocol C;
        # In tenths of a second. Every lost connection suspends writes, so tolerate short stalls.
        ping-timeout 50;
    }
    handlers {
        # Both timeouts must exceed the time that the cluster needs to detect and fence a lost node.
        # `hashell cluster health` checks them. With a token timeout of 30 s, as on EC2 and Azure, use 160.
        fence-peer "/usr/lib/drbd/crm-fence-peer.sh --fencing-attribute drbd-host --timeout 90 --dc-timeout 90";
        after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
    }

    # The names are those that `uname -n` prints.
    on node1.example.com {
        address 198.51.100.1:7788;
    }
    on node2.example.com {
        address 198.51.100.2:7788;
    }
}
