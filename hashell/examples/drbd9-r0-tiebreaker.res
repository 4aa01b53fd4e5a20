resource r0 {
    device /dev/drbd0;
    disk /dev/vg0/r0;
    meta-disk internal;

    options {
        # Only the cluster promotes. By default, mounting the device would.
        auto-promote no;
        # Required with a third host. Without it, a stale replica that loses that host takes itself to be up to date.
        quorum majority;
        on-no-quorum suspend-io;
    }
    disk {
        # Give a resynchronization 20 MiB/s even under load, because there is no failover until it has finished.
        c-min-rate 20M;
        c-fill-target 1M;
    }
    net {
        protocol C;
        # Suspend writes when the peer is lost, until the fence-peer handler returns.
        fencing resource-and-stonith;
        # Notice a lost peer within 2 + 5 seconds, but tolerate a stall of 5. The timeout is in tenths of a second.
        ping-int 2;
        ping-timeout 50;
    }
    handlers {
        fence-peer "/usr/sbin/drbd_fence_peer";
        unfence-peer "/usr/sbin/drbd_fence_peer --unfence";
    }

    # The names are those that `uname -n` prints.
    on node1.example.com {
        node-id 0;
        address 198.51.100.1:7788;
    }
    on node2.example.com {
        node-id 1;
        address 198.51.100.2:7788;
    }
    on node3.example.com {
        node-id 2;
        address 198.51.100.3:7788;
        disk none;
    }
    connection-mesh {
        hosts node1.example.com node2.example.com node3.example.com;
    }
}
