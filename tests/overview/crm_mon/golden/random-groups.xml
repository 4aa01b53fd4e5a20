<cib crm_feature_set="3.20.0" validate-with="pacemaker-3.10" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1" execution-date="1700000000">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="node1">
        <instance_attributes id="instance_attributes-1">
          <nvpair id="nv-2" name="standby" value="off"/>
        </instance_attributes>
      </node>
      <node id="2" uname="node2"/>
    </nodes>
    <resources>
      <primitive id="ip1" class="stonith" type="fence_scsi">
        <meta_attributes id="meta_attributes-3">
          <nvpair id="nv-4" name="allow-migrate" value="true"/>
          <nvpair id="nv-5" name="allow-unhealthy-nodes" value="true"/>
        </meta_attributes>
        <operations>
          <op id="op-6" name="monitor" interval="45s" role="Started" timeout="33s">
            <instance_attributes id="instance_attributes-7">
              <nvpair id="nv-8" name="OCF_CHECK_LEVEL" value="10"/>
            </instance_attributes>
          </op>
          <op id="op-9" name="promote" interval="0" record-pending="true"/>
          <op id="op-10" name="demote" interval="0" enabled="false"/>
          <op id="op-11" name="migrate_to" interval="0" enabled="false"/>
        </operations>
      </primitive>
      <primitive id="z2" class="stonith" type="fence_scsi">
        <meta_attributes id="meta_attributes-12">
          <nvpair id="nv-13" name="remote-allow-migrate" value="false"/>
        </meta_attributes>
        <instance_attributes id="instance_attributes-14">
          <nvpair id="nv-15" name="state" value="/a"/>
        </instance_attributes>
        <operations>
          <op id="op-16" name="monitor" interval="1min" timeout="33s"/>
          <op id="op-17" name="migrate_to" interval="0" timeout="33s" interval-origin="2020-01-01"/>
        </operations>
      </primitive>
      <group id="grp-18">
        <meta_attributes id="meta_attributes-19">
          <nvpair id="nv-20" name="multiple-active" value="stop_unexpected"/>
          <nvpair id="nv-21" name="allow-unhealthy-nodes" value="false"/>
        </meta_attributes>
        <primitive id="rsc3" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="instance_attributes-22">
            <nvpair id="nv-23" name="passwd" value="x"/>
          </instance_attributes>
          <operations>
            <op id="op-24" name="monitor" interval="30s"/>
          </operations>
        </primitive>
        <primitive id="rsc4" class="lsb" type="mysql">
          <meta_attributes id="meta_attributes-25">
            <nvpair id="nv-26" name="maintenance" value="false"/>
          </meta_attributes>
          <instance_attributes id="instance_attributes-27">
            <nvpair id="nv-28" name="passwd" value="x"/>
            <nvpair id="nv-29" name="op_sleep" value="3"/>
          </instance_attributes>
          <operations/>
          <utilization id="utilization-30">
            <nvpair id="nv-31" name="cpu" value="2"/>
            <nvpair id="nv-32" name="memory" value="50"/>
          </utilization>
        </primitive>
        <primitive id="rsc5" class="lsb" type="mysql">
          <meta_attributes id="meta_attributes-33">
            <nvpair id="nv-34" name="priority" value="10"/>
          </meta_attributes>
        </primitive>
        <primitive id="ip6" class="systemd" type="httpd">
          <instance_attributes id="instance_attributes-35">
            <nvpair id="nv-36" name="passwd" value="x"/>
          </instance_attributes>
          <operations/>
          <utilization id="utilization-37">
            <nvpair id="nv-38" name="cpu" value="4"/>
            <nvpair id="nv-39" name="memory" value="10"/>
          </utilization>
        </primitive>
      </group>
      <primitive id="ip7" class="ocf" provider="heartbeat" type="VirtualDomain">
        <meta_attributes id="meta_attributes-40">
          <nvpair id="nv-41" name="remote-allow-migrate" value="false"/>
          <nvpair id="nv-47" name="remote-node" value="guest1"/>
        </meta_attributes>
        <operations>
          <op id="op-42" name="monitor" interval="30s"/>
          <op id="op-43" name="demote" interval="0"/>
        </operations>
        <utilization id="utilization-44">
          <nvpair id="nv-45" name="cpu" value="1"/>
          <nvpair id="nv-46" name="memory" value="1"/>
        </utilization>
      </primitive>
      <clone id="clone-48">
        <group id="grp-49">
          <primitive id="z9" class="lsb" type="mysql">
            <instance_attributes id="instance_attributes-50">
              <nvpair id="nv-51" name="state" value="/b"/>
            </instance_attributes>
            <operations>
              <op id="op-52" name="monitor" interval="30s" enabled="true"/>
              <op id="op-53" name="migrate_to" interval="0" timeout="33s" on-fail="demote"/>
            </operations>
          </primitive>
          <primitive id="z10" class="systemd" type="httpd">
            <meta_attributes id="meta_attributes-54">
              <nvpair id="nv-55" name="is-managed" value="false"/>
            </meta_attributes>
            <instance_attributes id="instance_attributes-56">
              <nvpair id="nv-57" name="passwd" value="x"/>
              <nvpair id="nv-58" name="op_sleep" value="3"/>
            </instance_attributes>
            <operations>
              <op id="op-59" name="monitor" interval="1min" enabled="false"/>
              <op id="op-60" name="stop" interval="0" timeout="33s"/>
              <op id="op-61" name="demote" interval="0" timeout="33s"/>
            </operations>
          </primitive>
        </group>
      </clone>
      <clone id="clone-62">
        <meta_attributes id="meta_attributes-63">
          <nvpair id="nv-64" name="clone-max" value="2"/>
        </meta_attributes>
        <group id="grp-65">
          <meta_attributes id="meta_attributes-66">
            <nvpair id="nv-67" name="ordered" value="false"/>
          </meta_attributes>
          <primitive id="z11" class="ocf" provider="heartbeat" type="IPaddr2">
            <meta_attributes id="meta_attributes-68">
              <nvpair id="nv-69" name="container-attribute-target" value="host"/>
            </meta_attributes>
            <instance_attributes id="instance_attributes-70">
              <nvpair id="nv-71" name="op_sleep" value="3"/>
            </instance_attributes>
            <operations>
              <op id="op-72" name="monitor" interval="1min"/>
              <op id="op-73" name="promote" interval="0" on-fail="fence"/>
            </operations>
          </primitive>
          <primitive id="ip12" class="ocf" provider="heartbeat" type="IPaddr2">
            <meta_attributes id="meta_attributes-74">
              <nvpair id="nv-75" name="resource-stickiness" value="100"/>
              <nvpair id="nv-76" name="migration-threshold" value="2"/>
              <nvpair id="nv-77" name="allow-unhealthy-nodes" value="true"/>
            </meta_attributes>
            <operations>
              <op id="op-78" name="monitor" interval="10s"/>
            </operations>
            <utilization id="utilization-79">
              <nvpair id="nv-80" name="cpu" value="4"/>
              <nvpair id="nv-81" name="memory" value="50"/>
            </utilization>
          </primitive>
        </group>
      </clone>
      <group id="grp-82">
        <primitive id="ip13" class="lsb" type="mysql">
          <meta_attributes id="meta_attributes-83">
            <nvpair id="nv-84" name="multiple-active" value="stop_start"/>
          </meta_attributes>
          <instance_attributes id="instance_attributes-85">
            <rule id="rule-87" boolean-op="or">
              <date_expression id="date-88" operation="lt" end="2023-11-14 23:00:00Z"/>
            </rule>
            <nvpair id="nv-86" name="op_sleep" value="3"/>
          </instance_attributes>
          <operations>
            <op id="op-89" name="monitor" interval="30s" record-pending="false"/>
          </operations>
        </primitive>
      </group>
      <primitive id="rsc14" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="meta_attributes-90">
          <nvpair id="nv-91" name="failure-timeout" value="1h"/>
          <nvpair id="nv-92" name="requires" value="quorum"/>
        </meta_attributes>
        <instance_attributes id="instance_attributes-93">
          <rule id="rule-96" boolean-op="or">
            <expression id="expr-97" attribute="#uname" operation="lte" value="container"/>
            <expression id="expr-98" attribute="site" operation="gt" value="remote" type="integer"/>
          </rule>
          <nvpair id="nv-94" name="state" value="/a"/>
          <nvpair id="nv-95" name="op_sleep" value="3"/>
        </instance_attributes>
        <operations>
          <op id="op-99" name="monitor" interval="30s"/>
        </operations>
      </primitive>
      <primitive id="A15" class="ocf" provider="pacemaker" type="Stateful">
        <meta_attributes id="meta_attributes-100">
          <nvpair id="nv-101" name="priority" value="-5"/>
          <nvpair id="nv-102" name="migration-threshold" value="3"/>
          <nvpair id="nv-103" name="multiple-active" value="stop_unexpected"/>
        </meta_attributes>
        <operations>
          <op id="op-104" name="monitor" interval="1min" on-fail="restart-container"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_ticket id="ticket-105" ticket="ticketA" loss-policy="demote" rsc="rsc5"/>
      <rsc_order id="order-106" first="grp-49" then="grp-82" require-all="false"/>
      <rsc_location id="location-107">
        <resource_set id="set-108">
          <resource_ref id="z10"/>
          <resource_ref id="z9"/>
        </resource_set>
        <rule id="rule-109" boolean-op="or" score="0">
          <expression id="expr-110" attribute="weight" operation="eq" value="node2" type="string"/>
        </rule>
      </rsc_location>
    </constraints>
    <op_defaults/>
    <rsc_defaults/>
  </configuration>
  <status>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="ip1" class="stonith" type="fence_scsi">
            <lrm_rsc_op id="ip1_last_0" operation="monitor" interval="0" operation_key="ip1_monitor_0" transition-key="30:26:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;30:26:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="13" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="z2" class="stonith" type="fence_scsi">
            <lrm_rsc_op id="z2_last_0" operation="start" interval="0" operation_key="z2_start_0" transition-key="27:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;27:22:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="48" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000" exit-reason="because of 'x'"/>
            <lrm_rsc_op id="z2_monitor_60000" operation="monitor" interval="60000" operation_key="z2_monitor_60000" transition-key="8:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;8:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="49" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="rsc3" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="rsc3_last_0" operation="start" interval="0" operation_key="rsc3_start_0" transition-key="23:30:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;23:30:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="32" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" exit-reason="because of 'x'"/>
            <lrm_rsc_op id="rsc3_monitor_30000" operation="monitor" interval="30000" operation_key="rsc3_monitor_30000" transition-key="25:5:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;25:5:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="33" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="rsc4" class="lsb" type="mysql">
            <lrm_rsc_op id="rsc4_last_0" operation="start" interval="0" operation_key="rsc4_start_0" transition-key="16:8:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;16:8:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="21" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
            <lrm_rsc_op id="rsc4_last_failure_0" operation="monitor" interval="10000" operation_key="rsc4_monitor_10000" transition-key="17:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:8;17:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="22" rc-code="8" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="rsc5" class="lsb" type="mysql">
            <lrm_rsc_op id="rsc5_last_0" operation="monitor" interval="0" operation_key="rsc5_monitor_0" transition-key="28:1:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;28:1:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="49" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="ip6" class="systemd" type="httpd">
            <lrm_rsc_op id="ip6_last_0" operation="monitor" interval="0" operation_key="ip6_monitor_0" transition-key="20:10:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;20:10:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="34" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999900"/>
          </lrm_resource>
          <lrm_resource id="ip7" class="ocf" provider="heartbeat" type="VirtualDomain">
            <lrm_rsc_op id="ip7_last_0" operation="monitor" interval="0" operation_key="ip7_monitor_0" transition-key="38:15:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;38:15:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="17" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
            <lrm_rsc_op id="ip7_monitor_30000" operation="monitor" interval="30000" operation_key="ip7_monitor_30000" transition-key="14:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;14:12:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="18" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
            <lrm_rsc_op id="ip7_last_failure_0" operation="monitor" interval="0" operation_key="ip7_monitor_0" transition-key="11:28:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="5:5;11:28:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="19" rc-code="5" op-status="5" crm_feature_set="3.20.0" last-rc-change="1699999900" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="guest1" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="guest1_last_0" operation="start" interval="0" operation_key="guest1_start_0" transition-key="13:19:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:19:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="51" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
            <lrm_rsc_op id="guest1_monitor_30000" operation="monitor" interval="30000" operation_key="guest1_monitor_30000" transition-key="39:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;39:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="52" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="z10" class="systemd" type="httpd">
            <lrm_rsc_op id="z10_last_0" operation="start" interval="0" operation_key="z10_start_0" transition-key="29:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;29:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="14" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970" op-digest="00000000000000000000000000000000" op-force-restart=" state  fake " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params=" passwd " op-secure-digest="22222222222222222222222222222222"/>
            <lrm_rsc_op id="z10_monitor_60000" operation="monitor" interval="60000" operation_key="z10_monitor_60000" transition-key="19:3:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;19:3:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="15" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995" exit-reason="because of 'x'"/>
          </lrm_resource>
          <lrm_resource id="ip12" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="ip12_last_0" operation="start" interval="0" operation_key="ip12_start_0" transition-key="38:11:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;38:11:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="50" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="ip12_last_failure_0" operation="monitor" interval="10000" operation_key="ip12_monitor_10000" transition-key="38:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="4:2;38:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="51" rc-code="2" op-status="4" crm_feature_set="3.20.0"/>
          </lrm_resource>
          <lrm_resource id="ip13" class="lsb" type="mysql">
            <lrm_rsc_op id="ip13_last_0" operation="stop" interval="0" operation_key="ip13_stop_0" transition-key="37:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;37:9:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="46" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
          <lrm_resource id="rsc14" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="rsc14_last_0" operation="start" interval="0" operation_key="rsc14_start_0" transition-key="14:21:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;14:21:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="45" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
            <lrm_rsc_op id="rsc14_monitor_30000" operation="monitor" interval="30000" operation_key="rsc14_monitor_30000" transition-key="14:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;14:7:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="46" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999999" op-digest="00000000000000000000000000000000"/>
          </lrm_resource>
          <lrm_resource id="A15" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="A15_monitor_60000" operation="monitor" interval="60000" operation_key="A15_monitor_60000" transition-key="13:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:4:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="7" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970"/>
            <lrm_rsc_op id="A15_last_0" operation="demote" interval="0" operation_key="A15_demote_0" transition-key="3:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;3:1:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="node2" call-id="8" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999970" op-digest="00000000000000000000000000000000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="guest1" uname="guest1" remote_node="true" in_ccm="true">
      <lrm id="guest1">
        <lrm_resources>
          <lrm_resource id="ip1" class="stonith" type="fence_scsi">
            <lrm_rsc_op id="ip1_last_0" operation="start" interval="0" operation_key="ip1_start_0" transition-key="13:5:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:5:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="guest1" call-id="45" rc-code="0" op-status="0" crm_feature_set="3.20.0"/>
            <lrm_rsc_op id="ip1_monitor_45000" operation="monitor" interval="45000" operation_key="ip1_monitor_45000" transition-key="24:25:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;24:25:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="guest1" call-id="46" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699900000"/>
          </lrm_resource>
          <lrm_resource id="z2" class="stonith" type="fence_scsi">
            <lrm_rsc_op id="z2_last_0" operation="monitor" interval="0" operation_key="z2_monitor_0" transition-key="35:5:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:7;35:5:7:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="guest1" call-id="20" rc-code="7" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699999995"/>
          </lrm_resource>
          <lrm_resource id="rsc14" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="rsc14_last_0" operation="stop" interval="0" operation_key="rsc14_stop_0" transition-key="31:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;31:17:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" on_node="guest1" call-id="3" rc-code="0" op-status="0" crm_feature_set="3.20.0" last-rc-change="1699996000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="guest1">
        <instance_attributes id="instance_attributes-111">
          <nvpair id="nv-112" name="probe_complete" value="true"/>
          <nvpair id="nv-113" name="#digests-all" value="x:fence_xvm:y,"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <tickets>
      <ticket_state id="ticketA" granted="false" last-granted="1699999000"/>
    </tickets>
  </status>
</cib>
