<cib crm_feature_set="3.20.0" validate-with="pacemaker-3.10" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1" cib-last-written="Fri Nov 27 20:00:00 2026">
  <configuration>
    <crm_config>
      <cluster_property_set id="o">
        <nvpair id="ose" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1">
        <instance_attributes id="n1">
          <nvpair id="n1a" name="rack" value="7"/>
        </instance_attributes>
      </node>
      <node id="2" uname="node2">
        <instance_attributes id="n2">
          <nvpair id="n2a" name="standby" value="on"/>
        </instance_attributes>
      </node>
      <node id="3" uname="node3"/>
    </nodes>
    <resources>
      <group id="g">
        <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="am">
            <nvpair id="amt" name="migration-threshold" value="3"/>
          </meta_attributes>
        </primitive>
        <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="c">
        <meta_attributes id="cm">
          <nvpair id="cmp" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="s" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <primitive id="z" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="zm">
          <nvpair id="zmm" name="is-managed" value="false"/>
        </meta_attributes>
      </primitive>
      <primitive id="f" class="stonith" type="fence_legacy"/>
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="z" node="node1" score="-INFINITY"/>
      <rsc_location id="l2" rsc="g" node="node1" score="100" role="Started"/>
      <rsc_location id="cli-prefer-z" rsc="z" node="node2" score="INFINITY"/>
      <rsc_location id="l3" rsc="z">
        <rule id="r3" score="50">
          <expression id="e3" attribute="#uname" operation="eq" value="node1"/>
        </rule>
      </rsc_location>
      <rsc_location id="l4" rsc-pattern="a|b" node="node2" score="7"/>
      <rsc_location id="l5" node="node1" score="9">
        <resource_set id="l5s">
          <resource_ref id="a"/>
          <resource_ref id="z"/>
        </resource_set>
      </rsc_location>
      <rsc_location id="l6" rsc="c" node="node2" score="5" role="Master"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="a" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="a_last_0" operation="start" interval="0" operation_key="a_start_0" transition-key="13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" call-id="28" rc-code="0" op-status="0"/>
            <lrm_rsc_op id="a_last_failure_0" operation="monitor" interval="10000" operation_key="a_monitor_10000" transition-key="13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:1;13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" call-id="30" rc-code="1" op-status="0"/>
          </lrm_resource>
          <lrm_resource id="s" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="s_last_0" operation="promote" interval="0" operation_key="s_promote_0" transition-key="13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" call-id="29" rc-code="0" op-status="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="ti">
          <nvpair id="tf" name="fail-count-a#monitor_10000" value="2"/>
          <nvpair id="tl" name="last-failure-a#monitor_10000" value="1795800000"/>
          <nvpair id="tm" name="master-s" value="10"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="s" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="s_last_0" operation="start" interval="0" operation_key="s_start_0" transition-key="13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" transition-magic="0:0;13:16:0:aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee" call-id="29" rc-code="0" op-status="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
