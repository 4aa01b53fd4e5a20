<cib crm_feature_set="3.20.0" validate-with="pacemaker-3.10" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cluster_property_set-1">
        <nvpair id="nv-2" name="placement-strategy" value="default"/>
        <nvpair id="nv-3" name="start-failure-is-fatal" value="true"/>
        <nvpair id="nv-4" name="node-health-yellow" value="0"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1" type="member"/>
    </nodes>
    <resources>
      <primitive id="db1" class="stonith" type="fence_xvm">
        <meta_attributes id="meta_attributes-9">
          <nvpair id="nv-10" name="priority" value="1"/>
          <nvpair id="nv-11" name="migration-threshold" value="INFINITY"/>
        </meta_attributes>
        <instance_attributes id="instance_attributes-12">
          <nvpair id="nv-13" name="state" value="/a"/>
        </instance_attributes>
        <operations>
          <op id="op-14" name="monitor" interval="1min" start-delay="5s"/>
          <op id="op-15" name="monitor" interval="45s" role="Stopped"/>
          <op id="op-16" name="demote" interval="0" on-fail="demote"/>
        </operations>
      </primitive>
      <primitive id="db2" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="meta_attributes-17">
          <nvpair id="nv-18" name="migration-threshold" value="3"/>
        </meta_attributes>
        <instance_attributes id="instance_attributes-19">
          <nvpair id="nv-20" name="passwd" value="x"/>
        </instance_attributes>
      </primitive>
      <primitive id="ip3" class="ocf" provider="pacemaker" type="Dummy">
        <operations>
          <op id="op-21" name="monitor" interval="30s" on-fail="standby"/>
        </operations>
        <utilization id="utilization-22">
          <nvpair id="nv-23" name="cpu" value="4"/>
          <nvpair id="nv-24" name="memory" value="10"/>
        </utilization>
      </primitive>
      <primitive id="A4" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="instance_attributes-25">
          <nvpair id="nv-26" name="fake" value="1"/>
          <nvpair id="nv-27" name="op_sleep" value="3"/>
        </instance_attributes>
        <operations>
          <op id="op-28" name="monitor" interval="1min"/>
          <op id="op-29" name="migrate_to" interval="0" interval-origin="2020-01-01"/>
        </operations>
      </primitive>
      <primitive id="rsc5" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="meta_attributes-30">
          <nvpair id="nv-31" name="failure-timeout" value="10s"/>
        </meta_attributes>
        <instance_attributes id="instance_attributes-32">
          <rule id="rule-34" boolean-op="or">
            <expression id="expr-35" attribute="#cluster-name" operation="lte" value="cluster"/>
          </rule>
          <nvpair id="nv-33" name="fake" value="2"/>
        </instance_attributes>
      </primitive>
      <bundle id="bundle-36">
        <podman image="x" replicas="1" network="host" promoted-max="2"/>
        <network ip-range-start="192.168.122.131" host-netmask="24">
          <port-mapping id="port-37" port="80"/>
        </network>
      </bundle>
      <bundle id="bundle-38">
        <meta_attributes id="meta_attributes-39">
          <nvpair id="nv-40" name="is-managed" value="true"/>
        </meta_attributes>
        <docker image="x" replicas="2" promoted-max="2"/>
        <storage>
          <storage-mapping id="map-41" target-dir="/var" options="rw" source-dir="/srv"/>
        </storage>
      </bundle>
      <clone id="clone-42">
        <meta_attributes id="meta_attributes-43">
          <nvpair id="nv-44" name="allow-unhealthy-nodes" value="false"/>
        </meta_attributes>
        <primitive id="z10" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="meta_attributes-45">
            <nvpair id="nv-46" name="requires" value="fencing"/>
          </meta_attributes>
          <instance_attributes id="instance_attributes-47">
            <nvpair id="nv-48" name="fake" value="2"/>
          </instance_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_ticket id="ticket-49" ticket="ticketB" loss-policy="stop" rsc="bundle-38" rsc-role="Started"/>
      <rsc_ticket id="ticket-50" ticket="ticketA" loss-policy="stop" rsc="bundle-38"/>
      <rsc_order id="order-51" first="A4" then="db2" require-all="false"/>
      <rsc_ticket id="ticket-52" ticket="ticketA" rsc="bundle-36"/>
    </constraints>
    <op_defaults>
      <meta_attributes id="meta_attributes-7">
        <nvpair id="nv-8" name="on-fail" value="standby"/>
      </meta_attributes>
    </op_defaults>
    <rsc_defaults>
      <meta_attributes id="meta_attributes-5">
        <nvpair id="nv-6" name="container-attribute-target" value="host"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db1" class="stonith" type="fence_xvm">
            <lrm_rsc_op id="db1_last_0" operation="start" interval="0" operation_key="db1_start_0" transition-key="16:24:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;16:24:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="37" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999"/>
            <lrm_rsc_op id="db1_monitor_60000" operation="monitor" interval="60000" operation_key="db1_monitor_60000" transition-key="8:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;8:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="38" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
            <lrm_rsc_op id="db1_monitor_45000" operation="monitor" interval="45000" operation_key="db1_monitor_45000" transition-key="22:18:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;22:18:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="39" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db1_last_failure_0" operation="stop" interval="0" operation_key="db1_stop_0" transition-key="8:2:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:8;8:2:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="40" rc-code="8" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="db2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="db2_last_0" operation="start" interval="0" operation_key="db2_start_0" transition-key="11:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;11:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="60" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
            <lrm_rsc_op id="db2_last_failure_0" operation="start" interval="0" operation_key="db2_start_0" transition-key="33:25:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="4:4;33:25:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="61" rc-code="4" op-status="4" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
          <lrm_resource id="ip3" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip3_last_0" operation="start" interval="0" operation_key="ip3_start_0" transition-key="35:13:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;35:13:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="48" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
            <lrm_rsc_op id="ip3_monitor_30000" operation="monitor" interval="30000" operation_key="ip3_monitor_30000" transition-key="31:15:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:3;31:15:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="50" rc-code="3" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="rsc5" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="rsc5_last_0" operation="start" interval="0" operation_key="rsc5_start_0" transition-key="29:24:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="-1:193;29:24:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="-1" rc-code="193" op-status="-1" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
          </lrm_resource>
          <lrm_resource id="bundle-36-podman-0" class="ocf" provider="heartbeat" type="podman" shutdown-lock="1699999940">
            <lrm_rsc_op id="bundle-36-podman-0_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-36-podman-0_monitor_60000" transition-key="27:27:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;27:27:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="10" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999"/>
            <lrm_rsc_op id="bundle-36-podman-0_last_0" operation="stop" interval="0" operation_key="bundle-36-podman-0_stop_0" transition-key="14:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="-1:193;14:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="-1" rc-code="193" op-status="-1" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
          </lrm_resource>
          <lrm_resource id="bundle-36-ip-192.168.122.131" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-36-ip-192.168.122.131_last_0" operation="monitor" interval="0" operation_key="bundle-36-ip-192.168.122.131_monitor_0" transition-key="15:3:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="-1:193;15:3:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="-1" rc-code="193" op-status="-1" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-38-docker-0" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-38-docker-0_last_0" operation="start" interval="0" operation_key="bundle-38-docker-0_start_0" transition-key="32:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;32:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="25" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
            <lrm_rsc_op id="bundle-38-docker-0_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-38-docker-0_monitor_60000" transition-key="38:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;38:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="26" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="ticketA" granted="true" last-granted="1699999000"/>
    </tickets>
  </status>
</cib>
