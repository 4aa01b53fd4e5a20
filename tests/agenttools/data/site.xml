<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="2" num_updates="23" admin_epoch="0" cib-last-written="Sat Jan  2 11:45:58 2027" have-quorum="true">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair name="stonith-enabled" value="false" id="cib-bootstrap-options-stonith-enabled"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="alpha"/>
      <node id="2" uname="beta"/>
    </nodes>
    <resources>
      <primitive id="backup" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="backup-meta_attributes">
          <nvpair name="target-role" value="Stopped" id="backup-meta_attributes-target-role"/>
          <nvpair name="is-managed" value="false" id="backup-meta_attributes-is-managed"/>
        </meta_attributes>
      </primitive>
      <primitive id="mail" class="ocf" provider="pacemaker" type="Dummy"/>
      <group id="site">
        <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy">
          <instance_attributes id="ip-instance_attributes">
            <nvpair name="fake" value="192.0.2.1" id="ip-instance_attributes-fake"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" id="ip-monitor-10s"/>
          </operations>
        </primitive>
        <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="dbs">
        <meta_attributes id="dbs-meta_attributes">
          <nvpair name="promotable" value="true" id="dbs-meta_attributes-promotable"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="site-with-db" score="INFINITY" rsc="site" with-rsc="dbs" with-rsc-role="Promoted"/>
      <rsc_colocation id="mail-with-site" score="-50" rsc="mail" with-rsc="site"/>
      <rsc_location id="db-on-alpha" rsc="dbs">
        <rule role="Promoted" score="100" id="db-on-alpha-rule">
          <expression operation="eq" attribute="#uname" value="alpha" id="db-on-alpha-rule-expression"/>
        </rule>
      </rsc_location>
      <rsc_location id="site-on-alpha" rsc="site" score="10" node="alpha"/>
      <rsc_location id="no-backup" rsc="backup" score="-INFINITY" node="beta"/>
      <rsc_location id="summer" rsc="mail">
        <rule score="5" id="summer-rule">
          <date_expression operation="in_range" start="2030-06-01" end="2030-09-01" id="summer-rule-expression"/>
        </rule>
      </rsc_location>
      <rsc_ticket id="backup-ticket" ticket="east" rsc="backup"/>
    </constraints>
    <tags>
      <tag id="office">
        <obj_ref id="mail"/>
        <obj_ref id="backup"/>
      </tag>
    </tags>
  </configuration>
  <status>
    <node_state id="1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="backup" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="backup_last_0" operation_key="backup_monitor_0" operation="monitor" crm_feature_set="3.20.0" transition-key="1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:7;1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="alpha" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_monitor_0" operation="monitor" crm_feature_set="3.20.0" transition-key="1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:7;1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="alpha" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip_last_0" operation_key="ip_start_0" operation="start" crm_feature_set="3.20.0" transition-key="2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="alpha" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="d9604c857c615b6bcbcb8312dfedd135"/>
            <lrm_rsc_op id="ip_monitor_10000" operation_key="ip_monitor_10000" operation="monitor" crm_feature_set="3.20.0" transition-key="3:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;3:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="alpha" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="bd9cb9ba9f1f356d10488a0f82c241a1"/>
          </lrm_resource>
          <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" crm_feature_set="3.20.0" transition-key="2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="alpha" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" crm_feature_set="3.20.0" transition-key="3:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;3:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="alpha" call-id="3" rc-code="0" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-master-db" name="master-db" value="10"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="beta" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="backup" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="backup_last_0" operation_key="backup_monitor_0" operation="monitor" crm_feature_set="3.20.0" transition-key="1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:7;1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="beta" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_start_0" operation="start" crm_feature_set="3.20.0" transition-key="2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="beta" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="ip" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip_last_0" operation_key="ip_monitor_0" operation="monitor" crm_feature_set="3.20.0" transition-key="1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:7;1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="beta" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="d9604c857c615b6bcbcb8312dfedd135"/>
          </lrm_resource>
          <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" crm_feature_set="3.20.0" transition-key="1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:7;1:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="beta" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm_feature_set="3.20.0" transition-key="2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;2:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="beta" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1798890358" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
