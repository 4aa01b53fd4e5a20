<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" admin_epoch="0" epoch="7" num_updates="3" have-quorum="1" dc-uuid="1" cib-last-written="Tue Nov 14 22:00:00 2023">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="o1" name="cluster-name" value="lab"/>
        <nvpair id="o2" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
      <node id="3" uname="node3">
        <instance_attributes id="n3">
          <nvpair id="n3-standby" name="standby" value="on"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <group id="web">
        <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
          <operations>
            <op id="ip-m" name="monitor" interval="10s" timeout="20s"/>
          </operations>
        </primitive>
        <primitive id="www" class="ocf" provider="heartbeat" type="apache">
          <operations>
            <op id="www-s" name="start" interval="0" timeout="40s"/>
          </operations>
        </primitive>
      </group>
      <clone id="disk-clone">
        <meta_attributes id="dm">
          <nvpair id="dm1" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="disk" class="ocf" provider="linbit" type="drbd"/>
      </clone>
      <primitive id="db" class="ocf" provider="pacemaker" type="Dummy">
        <operations>
          <op id="db-m" name="monitor" interval="10s" timeout="20s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="cli-prefer-db" rsc="db" node="node2" score="INFINITY" role="Started"/>
      <rsc_colocation id="web-with-disk" rsc="web" with-rsc="disk-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="web-after-disk" first="disk-clone" first-action="promote" then="web" then-action="start"/>
      <rsc_ticket id="db-needs" rsc="db" ticket="paris" loss-policy="freeze"/>
    </constraints>
  </configuration>
  <status>
    <tickets>
      <ticket_state id="paris" granted="true" standby="false" last-granted="1700000000"/>
    </tickets>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="disk" class="ocf" provider="linbit" type="drbd">
            <lrm_rsc_op id="disk_last_0" operation_key="disk_promote_0" operation="promote" crm_feature_set="3.20.0" transition-key="12:1:0:u" transition-magic="0:0;12:1:0:u" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1700000012" exec-time="120" queue-time="1" op-digest="d"/>
          </lrm_resource>
          <lrm_resource id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="ip_last_0" operation_key="ip_start_0" operation="start" crm_feature_set="3.20.0" transition-key="14:1:0:u" transition-magic="0:0;14:1:0:u" call-id="14" rc-code="0" op-status="0" interval="0" last-rc-change="1700000014" exec-time="40" queue-time="1" op-digest="d"/>
            <lrm_rsc_op id="ip_monitor_10000" operation_key="ip_monitor_10000" operation="monitor" crm_feature_set="3.20.0" transition-key="15:1:0:u" transition-magic="0:0;15:1:0:u" call-id="15" rc-code="0" op-status="0" interval="10000" last-rc-change="1700000015" exec-time="15500" queue-time="1" op-digest="d"/>
          </lrm_resource>
          <lrm_resource id="www" class="ocf" provider="heartbeat" type="apache">
            <lrm_rsc_op id="www_last_0" operation_key="www_start_0" operation="start" crm_feature_set="3.20.0" transition-key="16:1:0:u" transition-magic="0:0;16:1:0:u" call-id="16" rc-code="0" op-status="0" interval="0" last-rc-change="1700000016" exec-time="4000" queue-time="1" op-digest="d"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="s1">
          <nvpair id="m1" name="master-disk" value="100"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="disk" class="ocf" provider="linbit" type="drbd">
            <lrm_rsc_op id="disk_last_0" operation_key="disk_start_0" operation="start" crm_feature_set="3.20.0" transition-key="11:1:0:u" transition-magic="0:0;11:1:0:u" call-id="11" rc-code="0" op-status="0" interval="0" last-rc-change="1700000011" exec-time="120" queue-time="1" op-digest="d"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm_feature_set="3.20.0" transition-key="18:1:0:u" transition-magic="0:0;18:1:0:u" call-id="18" rc-code="0" op-status="0" interval="0" last-rc-change="1700000018" exec-time="120" queue-time="1" op-digest="d"/>
            <lrm_rsc_op id="db_last_failure_0" operation_key="db_monitor_10000" operation="monitor" crm_feature_set="3.20.0" transition-key="20:1:0:u" transition-magic="0:1;20:1:0:u" call-id="20" rc-code="1" op-status="0" interval="10000" last-rc-change="1700000020" exec-time="120" queue-time="1" op-digest="d" exit-reason="the database is gone"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="2">
        <instance_attributes id="s2">
          <nvpair id="m2" name="master-disk" value="100"/>
          <nvpair id="fc" name="fail-count-db#monitor_10000" value="1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="3" uname="node3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="disk" class="ocf" provider="linbit" type="drbd">
            <lrm_rsc_op id="disk_last_0" operation_key="disk_start_0" operation="start" crm_feature_set="3.20.0" transition-key="11:1:0:u" transition-magic="0:0;11:1:0:u" call-id="11" rc-code="0" op-status="0" interval="0" last-rc-change="1700000011" exec-time="120" queue-time="1" op-digest="d"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="3">
        <instance_attributes id="s3">
          <nvpair id="m3" name="master-disk" value="100"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
