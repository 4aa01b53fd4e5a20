<cib crm_feature_set="3.20.0" validate-with="pacemaker-3.10" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cluster_property_set-19">
        <nvpair id="nv-20" name="startup-fencing" value="true"/>
        <nvpair id="nv-21" name="node-health-yellow" value="0"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1">
        <instance_attributes id="instance_attributes-1">
          <nvpair id="nv-2" name="site" value="a"/>
          <nvpair id="nv-3" name="standby" value="off"/>
          <nvpair id="nv-4" name="maintenance" value="false"/>
        </instance_attributes>
      </node>
      <node id="2" uname="node2"/>
      <node id="3" uname="node3" type="member">
        <instance_attributes id="instance_attributes-5">
          <nvpair id="nv-6" name="site" value="b"/>
          <nvpair id="nv-7" name="standby" value="off"/>
        </instance_attributes>
        <utilization id="utilization-8">
          <nvpair id="nv-9" name="cpu" value="2"/>
          <nvpair id="nv-10" name="memory" value="10"/>
        </utilization>
      </node>
      <node id="4" uname="node4">
        <instance_attributes id="instance_attributes-11">
          <nvpair id="nv-12" name="standby" value="off"/>
        </instance_attributes>
        <utilization id="utilization-13">
          <nvpair id="nv-14" name="cpu" value="2"/>
          <nvpair id="nv-15" name="memory" value="x"/>
        </utilization>
      </node>
      <node id="5" uname="node5">
        <instance_attributes id="instance_attributes-16">
          <nvpair id="nv-17" name="maintenance" value="false"/>
          <nvpair id="nv-18" name="#health-disk" value="red"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <template id="template-43" class="ocf" provider="heartbeat" type="IPaddr2">
        <operations/>
      </template>
      <template id="template-36" class="ocf" provider="heartbeat" type="IPaddr2">
        <meta_attributes id="meta_attributes-37">
          <nvpair id="nv-38" name="critical" value="true"/>
        </meta_attributes>
        <operations>
          <op id="op-42" name="monitor" interval="30s" on-fail="block" start-delay="5s"/>
        </operations>
      </template>
      <primitive id="z1" class="stonith" type="fence_scsi">
        <operations>
          <op id="op-24" name="monitor" interval="10s"/>
          <op id="op-25" name="promote" interval="0" interval-origin="2020-01-01"/>
          <op id="op-26" name="demote" interval="0"/>
        </operations>
        <utilization id="utilization-27">
          <nvpair id="nv-28" name="cpu" value="4"/>
          <nvpair id="nv-29" name="memory" value="10"/>
        </utilization>
      </primitive>
      <primitive id="rsc2" class="ocf" provider="heartbeat" type="VirtualDomain">
        <meta_attributes id="meta_attributes-31">
          <nvpair id="nv-32" name="remote-node" value="guest1"/>
        </meta_attributes>
        <operations>
          <op id="op-30" name="migrate_to" interval="0" timeout="2min" enabled="false"/>
        </operations>
      </primitive>
      <primitive id="A4" class="ocf" provider="heartbeat" type="IPaddr2">
        <operations>
          <op id="op-33" name="monitor" interval="1min"/>
          <op id="op-34" name="demote" interval="0" timeout="33s"/>
        </operations>
      </primitive>
      <group id="grp-35">
        <primitive id="z5" template="template-36">
          <instance_attributes id="instance_attributes-39">
            <nvpair id="nv-40" name="fake" value="1"/>
            <nvpair id="nv-41" name="passwd" value="x"/>
          </instance_attributes>
        </primitive>
      </group>
      <primitive id="A6" template="template-43"/>
      <group id="grp-44">
        <meta_attributes id="meta_attributes-45">
          <nvpair id="nv-46" name="resource-stickiness" value="100"/>
          <nvpair id="nv-47" name="multiple-active" value="stop_unexpected"/>
        </meta_attributes>
        <primitive id="rsc7" class="ocf" provider="heartbeat" type="IPaddr2">
          <meta_attributes id="meta_attributes-48">
            <nvpair id="nv-49" name="failure-timeout" value="100d"/>
          </meta_attributes>
          <instance_attributes id="instance_attributes-50">
            <nvpair id="nv-51" name="state" value="/a"/>
          </instance_attributes>
          <operations>
            <op id="op-52" name="monitor" interval="10s" timeout="2min"/>
          </operations>
          <utilization id="utilization-53">
            <nvpair id="nv-54" name="cpu" value="4"/>
            <nvpair id="nv-55" name="memory" value="50"/>
          </utilization>
        </primitive>
        <primitive id="ip8" class="lsb" type="mysql">
          <meta_attributes id="meta_attributes-56">
            <nvpair id="nv-57" name="multiple-active" value="stop_only"/>
          </meta_attributes>
          <utilization id="utilization-58">
            <nvpair id="nv-59" name="cpu" value="2"/>
            <nvpair id="nv-60" name="memory" value="1"/>
          </utilization>
        </primitive>
      </group>
      <clone id="clone-61">
        <meta_attributes id="meta_attributes-62">
          <nvpair id="nv-63" name="allow-unhealthy-nodes" value="false"/>
          <nvpair id="nv-64" name="clone-max" value="1"/>
          <nvpair id="nv-65" name="ordered" value="true"/>
        </meta_attributes>
        <primitive id="z9" class="lsb" type="mysql">
          <meta_attributes id="meta_attributes-66">
            <nvpair id="nv-67" name="maintenance" value="false"/>
          </meta_attributes>
          <instance_attributes id="instance_attributes-68">
            <nvpair id="nv-69" name="passwd" value="x"/>
          </instance_attributes>
          <operations>
            <op id="op-70" name="monitor" interval="10s">
              <instance_attributes id="instance_attributes-71">
                <nvpair id="nv-72" name="OCF_CHECK_LEVEL" value="10"/>
              </instance_attributes>
            </op>
            <op id="op-73" name="start" interval="0" timeout="33s"/>
          </operations>
        </primitive>
      </clone>
      <bundle id="bundle-74">
        <meta_attributes id="meta_attributes-75">
          <nvpair id="nv-76" name="migration-threshold" value="INFINITY"/>
        </meta_attributes>
        <docker image="x" replicas="2"/>
        <network ip-range-start="192.168.122.131" host-interface="eth0" host-netmask="24"/>
        <storage>
          <storage-mapping id="map-77" target-dir="/var" options="rw" source-dir-root="/srv"/>
        </storage>
        <primitive id="A16" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="instance_attributes-78">
            <nvpair id="nv-79" name="passwd" value="x"/>
          </instance_attributes>
          <operations>
            <op id="op-80" name="monitor" interval="45s" role="Stopped" timeout="33s"/>
          </operations>
        </primitive>
      </bundle>
    </resources>
    <constraints/>
    <op_defaults>
      <meta_attributes id="meta_attributes-22">
        <nvpair id="nv-23" name="record-pending" value="true"/>
      </meta_attributes>
    </op_defaults>
    <rsc_defaults/>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="rsc2" class="ocf" provider="heartbeat" type="VirtualDomain">
            <lrm_rsc_op id="rsc2_last_0" operation="monitor" interval="0" operation_key="rsc2_monitor_0" transition-key="32:18:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;32:18:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="2" rc-code="7" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="A4" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="A4_last_0" operation="start" interval="0" operation_key="A4_start_0" transition-key="20:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;20:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="2" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
            <lrm_rsc_op id="A4_monitor_60000" operation="monitor" interval="60000" operation_key="A4_monitor_60000" transition-key="23:15:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;23:15:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="3" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="A6" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="A6_last_0" operation="monitor" interval="0" operation_key="A6_monitor_0" transition-key="1:2:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;1:2:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="58" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="rsc7" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="rsc7_last_0" operation="monitor" interval="0" operation_key="rsc7_monitor_0" transition-key="10:26:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;10:26:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="36" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999"/>
          </lrm_resource>
          <lrm_resource id="ip8" class="lsb" type="mysql">
            <lrm_rsc_op id="ip8_last_0" operation="monitor" interval="0" operation_key="ip8_monitor_0" transition-key="30:4:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;30:4:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="52" rc-code="7" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="z9" class="lsb" type="mysql">
            <lrm_rsc_op id="z9_last_0" operation="stop" interval="0" operation_key="z9_stop_0" transition-key="29:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;29:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="16" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-0" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-0_last_0" operation="start" interval="0" operation_key="bundle-74-docker-0_start_0" transition-key="15:23:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;15:23:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="32" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="bundle-74-docker-0_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-74-docker-0_monitor_60000" transition-key="33:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;33:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="33" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.131" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.131_last_0" operation="monitor" interval="0" operation_key="bundle-74-ip-192.168.122.131_monitor_0" transition-key="35:3:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;35:3:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="49" rc-code="7" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-1" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-1_last_0" operation="start" interval="0" operation_key="bundle-74-docker-1_start_0" transition-key="30:20:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;30:20:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="4" rc-code="0" op-status="0" crm_feature_set="3.20.0" op-digest="00000000000000000000000000000000"/>
            <lrm_rsc_op id="bundle-74-docker-1_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-74-docker-1_monitor_60000" transition-key="30:23:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;30:23:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="5" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.132" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.132_last_0" operation="monitor" interval="0" operation_key="bundle-74-ip-192.168.122.132_monitor_0" transition-key="4:27:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;4:27:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="27" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970" op-digest="00000000000000000000000000000000" op-force-restart=" state  fake " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-0_last_0" operation="monitor" interval="0" operation_key="bundle-74-0_monitor_0" transition-key="35:24:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;35:24:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="39" rc-code="7" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-1_last_0" operation="start" interval="0" operation_key="bundle-74-1_start_0" transition-key="37:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;37:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="56" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
            <lrm_rsc_op id="bundle-74-1_monitor_30000" operation="monitor" interval="30000" operation_key="bundle-74-1_monitor_30000" transition-key="37:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;37:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="57" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="orphan1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="orphan1_last_0" operation="start" interval="0" operation_key="orphan1_start_0" transition-key="10:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;10:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="36" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="00000000000000000000000000000000" exit-reason="because of 'x'"/>
            <lrm_rsc_op id="orphan1_monitor_10000" operation="monitor" interval="10000" operation_key="orphan1_monitor_10000" transition-key="30:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;30:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node1" call-id="37" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="instance_attributes-81">
          <nvpair id="nv-82" name="fail-count-A6#monitor_10000" value="5"/>
          <nvpair id="nv-83" name="last-failure-A6#monitor_10000" value="1699998000"/>
          <nvpair id="nv-84" name="fail-count-rsc7#stop_0" value="2"/>
          <nvpair id="nv-85" name="last-failure-rsc7#stop_0" value="1699998000"/>
          <nvpair id="nv-86" name="fail-count-bundle-74-1#monitor_0" value="5"/>
          <nvpair id="nv-87" name="last-failure-bundle-74-1#monitor_0" value="1699998000"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="rsc2" class="ocf" provider="heartbeat" type="VirtualDomain">
            <lrm_rsc_op id="rsc2_last_0" operation="monitor" interval="0" operation_key="rsc2_monitor_0" transition-key="4:9:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;4:9:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="6" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="guest1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="guest1_last_0" operation="monitor" interval="0" operation_key="guest1_monitor_0" transition-key="31:11:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;31:11:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="13" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995" op-digest="00000000000000000000000000000000" op-force-restart=" state  fake " op-restart-digest="11111111111111111111111111111111"/>
          </lrm_resource>
          <lrm_resource id="A4" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="A4_last_0" operation="stop" interval="0" operation_key="A4_stop_0" transition-key="16:24:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;16:24:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="42" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state  fake " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="A6" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="A6_last_0" operation="start" interval="0" operation_key="A6_start_0" transition-key="33:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;33:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="50" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
          <lrm_resource id="rsc7" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="rsc7_last_0" operation="monitor" interval="0" operation_key="rsc7_monitor_0" transition-key="30:30:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;30:30:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="13" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
          <lrm_resource id="ip8" class="lsb" type="mysql">
            <lrm_rsc_op id="ip8_last_0" operation="start" interval="0" operation_key="ip8_start_0" transition-key="13:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="8" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="z9" class="lsb" type="mysql">
            <lrm_rsc_op id="z9_last_0" operation="monitor" interval="0" operation_key="z9_monitor_0" transition-key="38:2:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;38:2:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="32" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-1" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-1_last_0" operation="monitor" interval="0" operation_key="bundle-74-docker-1_monitor_0" transition-key="4:25:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;4:25:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="24" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state  fake " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.132" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.132_last_0" operation="stop" interval="0" operation_key="bundle-74-ip-192.168.122.132_stop_0" transition-key="6:5:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;6:5:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="50" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
            <lrm_rsc_op id="bundle-74-ip-192.168.122.132_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-74-ip-192.168.122.132_monitor_60000" transition-key="21:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;21:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="51" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-0_last_0" operation="monitor" interval="0" operation_key="bundle-74-0_monitor_0" transition-key="15:22:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;15:22:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="30" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-1_last_0" operation="stop" interval="0" operation_key="bundle-74-1_stop_0" transition-key="1:8:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;1:8:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="37" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="orphan1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="orphan1_last_0" operation="monitor" interval="0" operation_key="orphan1_monitor_0" transition-key="20:21:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;20:21:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="5" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="2">
        <instance_attributes id="instance_attributes-88">
          <nvpair id="nv-89" name="terminate" value="1700000000"/>
          <nvpair id="nv-90" name="#node-unfenced" value="1699999500"/>
          <nvpair id="nv-91" name="#digests-all" value="x:fence_xvm:y,"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="3" uname="node3" in_ccm="false" crmd="offline" join="down" expected="down">
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="rsc2" class="ocf" provider="heartbeat" type="VirtualDomain">
            <lrm_rsc_op id="rsc2_last_failure_0" operation="start" interval="0" operation_key="rsc2_start_0" transition-key="40:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="4:6;40:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="37" rc-code="6" op-status="4" crm_feature_set="3.20.0" last-rc-change="1699999999"/>
          </lrm_resource>
          <lrm_resource id="guest1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="guest1_last_0" operation="stop" interval="0" operation_key="guest1_stop_0" transition-key="22:28:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;22:28:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="53" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
          </lrm_resource>
          <lrm_resource id="A4" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="A4_last_0" operation="stop" interval="0" operation_key="A4_stop_0" transition-key="6:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;6:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="56" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
            <lrm_rsc_op id="A4_monitor_60000" operation="monitor" interval="60000" operation_key="A4_monitor_60000" transition-key="21:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;21:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="57" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="rsc7" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="rsc7_last_0" operation="stop" interval="0" operation_key="rsc7_stop_0" transition-key="24:3:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;24:3:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="11" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
          </lrm_resource>
          <lrm_resource id="ip8" class="lsb" type="mysql">
            <lrm_rsc_op id="ip8_last_0" operation="monitor" interval="0" operation_key="ip8_monitor_0" transition-key="8:27:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;8:27:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="22" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="z9:1" class="lsb" type="mysql">
            <lrm_rsc_op id="z9:1_last_0" operation="monitor" interval="0" operation_key="z9:1_monitor_0" transition-key="10:23:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;10:23:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="18" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-0" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-0_last_0" operation="stop" interval="0" operation_key="bundle-74-docker-0_stop_0" transition-key="7:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;7:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="1" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
            <lrm_rsc_op id="bundle-74-docker-0_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-74-docker-0_monitor_60000" transition-key="32:2:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;32:2:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="2" rc-code="0" op-status="0" crm_feature_set="3.20.0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params=" passwd " op-secure-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.131" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.131_last_0" operation="stop" interval="0" operation_key="bundle-74-ip-192.168.122.131_stop_0" transition-key="25:25:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;25:25:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="35" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-1" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-1_last_0" operation="stop" interval="0" operation_key="bundle-74-docker-1_stop_0" transition-key="40:26:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;40:26:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="53" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.132" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.132_last_0" operation="stop" interval="0" operation_key="bundle-74-ip-192.168.122.132_stop_0" transition-key="8:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;8:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="39" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-0_last_0" operation="monitor" interval="0" operation_key="bundle-74-0_monitor_0" transition-key="2:7:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;2:7:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="38" rc-code="7" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-1_last_0" operation="stop" interval="0" operation_key="bundle-74-1_stop_0" transition-key="6:30:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;6:30:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="4" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="orphan1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="orphan1_last_0" operation="stop" interval="0" operation_key="orphan1_stop_0" transition-key="37:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;37:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node3" call-id="15" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="3">
        <instance_attributes id="instance_attributes-92">
          <nvpair id="nv-93" name="probe_complete" value="true"/>
          <nvpair id="nv-94" name="fail-count-A6#stop_0" value="1"/>
          <nvpair id="nv-95" name="last-failure-A6#stop_0" value="1699999995"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="4" uname="node4" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="rsc2" class="ocf" provider="heartbeat" type="VirtualDomain">
            <lrm_rsc_op id="rsc2_last_0" operation="start" interval="0" operation_key="rsc2_start_0" transition-key="31:26:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;31:26:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="23" rc-code="0" op-status="0" crm_feature_set="3.20.0" op-digest="00000000000000000000000000000000" op-force-restart=" state  fake " op-restart-digest="11111111111111111111111111111111"/>
          </lrm_resource>
          <lrm_resource id="guest1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="guest1_last_0" operation="start" interval="0" operation_key="guest1_start_0" transition-key="21:11:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;21:11:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="15" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" exit-reason="because of 'x'"/>
            <lrm_rsc_op id="guest1_monitor_30000" operation="monitor" interval="30000" operation_key="guest1_monitor_30000" transition-key="30:6:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;30:6:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="16" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
          <lrm_resource id="A4" class="ocf" provider="heartbeat" type="IPaddr2" shutdown-lock="1699999940">
            <lrm_rsc_op id="A4_last_0" operation="monitor" interval="0" operation_key="A4_monitor_0" transition-key="29:4:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;29:4:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="43" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="A6" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="A6_last_0" operation="stop" interval="0" operation_key="A6_stop_0" transition-key="3:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;3:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="29" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="00000000000000000000000000000000" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="rsc7" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="rsc7_last_0" operation="monitor" interval="0" operation_key="rsc7_monitor_0" transition-key="31:30:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;31:30:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="14" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
          <lrm_resource id="ip8" class="lsb" type="mysql">
            <lrm_rsc_op id="ip8_last_0" operation="stop" interval="0" operation_key="ip8_stop_0" transition-key="9:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;9:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="41" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="z9" class="lsb" type="mysql" shutdown-lock="1699999940">
            <lrm_rsc_op id="z9_last_0" operation="monitor" interval="0" operation_key="z9_monitor_0" transition-key="27:15:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;27:15:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="2" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-0" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-0_last_0" operation="monitor" interval="0" operation_key="bundle-74-docker-0_monitor_0" transition-key="34:16:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;34:16:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="55" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="00000000000000000000000000000000" op-force-restart=" state  fake " op-restart-digest="11111111111111111111111111111111"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.131" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.131_last_failure_0" operation="monitor" interval="0" operation_key="bundle-74-ip-192.168.122.131_monitor_0" transition-key="25:6:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:5;25:6:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="38" rc-code="5" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-docker-1" class="ocf" provider="heartbeat" type="docker">
            <lrm_rsc_op id="bundle-74-docker-1_last_0" operation="monitor" interval="0" operation_key="bundle-74-docker-1_monitor_0" transition-key="4:14:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:1;4:14:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="18" rc-code="1" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-ip-192.168.122.132" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="bundle-74-ip-192.168.122.132_last_0" operation="start" interval="0" operation_key="bundle-74-ip-192.168.122.132_start_0" transition-key="17:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;17:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="33" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="bundle-74-ip-192.168.122.132_monitor_60000" operation="monitor" interval="60000" operation_key="bundle-74-ip-192.168.122.132_monitor_60000" transition-key="22:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;22:14:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="34" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-0_last_0" operation="stop" interval="0" operation_key="bundle-74-0_stop_0" transition-key="26:2:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;26:2:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="54" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
            <lrm_rsc_op id="bundle-74-0_monitor_30000" operation="monitor" interval="30000" operation_key="bundle-74-0_monitor_30000" transition-key="22:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;22:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="55" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="bundle-74-1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="bundle-74-1_last_0" operation="monitor" interval="0" operation_key="bundle-74-1_monitor_0" transition-key="17:2:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;17:2:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="2" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="orphan1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="orphan1_last_0" operation="stop" interval="0" operation_key="orphan1_stop_0" transition-key="29:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;29:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node4" call-id="16" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="5" uname="node5" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="5">
        <instance_attributes id="instance_attributes-96">
          <nvpair id="nv-97" name="pingd" value="0"/>
          <nvpair id="nv-98" name="fail-count-z1#promote_0" value="5"/>
          <nvpair id="nv-99" name="last-failure-z1#promote_0" value="1400000000"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="guest1" uname="guest1" remote_node="true" in_ccm="true">
      <lrm id="guest1">
        <lrm_resources>
          <lrm_resource id="z9" class="lsb" type="mysql">
            <lrm_rsc_op id="z9_last_0" operation="stop" interval="0" operation_key="z9_stop_0" transition-key="26:8:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;26:8:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="guest1" call-id="33" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params=" passwd " op-secure-digest="22222222222222222222222222222222"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="guest1">
        <instance_attributes id="instance_attributes-100">
          <nvpair id="nv-101" name="fail-count-z1#monitor_10000" value="2"/>
          <nvpair id="nv-102" name="last-failure-z1#monitor_10000" value="1699998000"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="bundle-74-0" uname="bundle-74-0" remote_node="true" node_fenced="1">
      <lrm id="bundle-74-0">
        <lrm_resources>
          <lrm_resource id="A16" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="A16_last_0" operation="start" interval="0" operation_key="A16_start_0" transition-key="1:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;1:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="bundle-74-0" call-id="3" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
            <lrm_rsc_op id="A16_monitor_45000" operation="monitor" interval="45000" operation_key="A16_monitor_45000" transition-key="11:26:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;11:26:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="bundle-74-0" call-id="4" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="bundle-74-0">
        <instance_attributes id="instance_attributes-103">
          <nvpair id="nv-104" name="fail-count-rsc2#start_0" value="INFINITY"/>
          <nvpair id="nv-105" name="last-failure-rsc2#start_0" value="1699998000"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="bundle-74-1" uname="bundle-74-1" remote_node="true" in_ccm="true" node_in_maintenance="0">
      <lrm id="bundle-74-1">
        <lrm_resources>
          <lrm_resource id="A16" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="A16_last_0" operation="start" interval="0" operation_key="A16_start_0" transition-key="40:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;40:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="bundle-74-1" call-id="41" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="bundle-74-1">
        <instance_attributes id="instance_attributes-106">
          <nvpair id="nv-107" name="probe_complete" value="true"/>
          <nvpair id="nv-108" name="fail-count-bundle-74-1#start_0" value="INFINITY"/>
          <nvpair id="nv-109" name="last-failure-bundle-74-1#start_0" value="1400000000"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
