# Prometheus alerting rules for hashell's exporter. See docs/operate/monitoring.md.
#
# Every node exports the state of the whole cluster, so the rules merge those reports by job and cluster name.
# The delays are longer than a switchover.
groups:
  - name: hashell
    rules:
      # The exporters whose reports count, with the label `cluster`. A node without quorum sees the others as lost.
      - record: instance:ha_cluster_info:quorate
        expr: ha_cluster_info and on (job, instance) ha_cluster_corosync_quorate == 1

      # The port identifies an exporter that has never answered, or has not for a week.
      - alert: HashellExporterDown
        expr: |
          up == 0 and on (job, instance) (up{instance=~".+:9664"} or last_over_time(ha_cluster_scrape_success[7d]))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The exporter at {{ $labels.instance }} does not answer"
          description: "If the host is up, run `systemctl status hashell-exporter` there."

      - alert: HashellCollectorFailed
        expr: min by (job, instance) (ha_cluster_scrape_success) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The exporter at {{ $labels.instance }} cannot read the state of its node"
          description: "The node may be stopped. Run `hashell exporter --once` there to see which collector fails."

      - alert: HashellNoQuorum
        expr: |
          max by (job, cluster) (ha_cluster_corosync_quorate * on (job, instance) group_left (cluster) ha_cluster_info) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No node of {{ $labels.cluster }} reports quorum"
          description: "Run `hashell status` on a running node."

      - alert: HashellResourceDown
        expr: |
          max by (job, cluster) (
            ha_cluster_outages * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          ) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "A resource of {{ $labels.cluster }} is not running, or has no primary"
          description: "Run `hashell status`."

      - alert: HashellCommitsBlocked
        expr: |
          max by (job, cluster, resource, node) (
            ha_cluster_replica_state{state="blocked"}
            * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The commits of {{ $labels.resource }} on {{ $labels.node }} in {{ $labels.cluster }} wait or fail"
          description: "Run `hashell why {{ $labels.resource }}`."

      - alert: HashellNodeLost
        expr: |
          max by (job, cluster, node) (
            ha_cluster_pacemaker_nodes{status="online"}
            * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          ) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.cluster }} is offline"
          description: "Run `hashell why {{ $labels.node }}`."

      # A voter or quorum device is not among the nodes. The vote of an offline node is left to HashellNodeLost.
      - alert: HashellVoteLost
        expr: |
          max by (job, cluster) (
            (
              ha_cluster_corosync_quorum_votes{type="total_votes"}
              < ignoring (type) ha_cluster_corosync_quorum_votes{type="expected_votes"}
              unless on (job, instance) ha_cluster_pacemaker_nodes{type="member", status="online"} == 0
            ) * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }} lacks the vote of a voter or quorum device"
          description: "Run `hashell corosync status`."

      - alert: HashellReplicaUnfit
        expr: |
          max by (job, cluster, clone, node) (
            ha_cluster_replica_unfit * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.clone }} on {{ $labels.node }} in {{ $labels.cluster }} is not ready for a failover"
          description: "Run `hashell why {{ $labels.clone }} {{ $labels.node }}`."

      # A peer without any working link is a lost node or vote.
      - alert: HashellLinkDown
        expr: |
          max by (job, cluster, number) (
            (ha_cluster_corosync_rings == 0 and on (job, instance, node_id) ha_cluster_corosync_rings == 1)
            * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.number }} of {{ $labels.cluster }} is down between some nodes"
          description: "Run `hashell cluster health`."

      # The only node of a cluster has no peer that could fence it.
      - alert: HashellFencingUnproved
        expr: |
          max by (job, cluster) (
            (
              count by (job, instance) (ha_cluster_fencing_proved_timestamp_seconds == 0)
              and on (job, instance) count by (job, instance) (ha_cluster_fencing_proved_timestamp_seconds) > 1
              and on (job, instance) ha_cluster_pacemaker_stonith_enabled == 1
            ) * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          )
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "No drill has proved the fencing of {{ $value }} of the nodes of {{ $labels.cluster }}"
          description: "Run `hashell cluster drill --unproved` in a maintenance window. It reboots those nodes."

      # The checks run every 5 minutes, so one run during a switchover does not suffice.
      - alert: HashellHealthFailed
        expr: |
          max by (job, cluster, check) (
            ha_cluster_health_checks{state=~"problem|unknown"}
            * on (job, instance) group_left (cluster) instance:ha_cluster_info:quorate
          )
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The health check {{ $labels.check }} of {{ $labels.cluster }} fails or cannot run"
          description: "Run `hashell cluster health`."
