# The web cluster, built with community.general. `devices` maps each fence device to its parameters.
- hosts: localhost
  gather_facts: false
  tasks:
    - name: Create the fence devices
      community.general.pacemaker_stonith:
        name: "{{ item.key }}"
        stonith_type: fence_redfish
        stonith_options: "{{ item.value.split() }}"
        agent_validation: true
      loop: "{{ devices | dict2items }}"

    - name: Create the address
      community.general.pacemaker_resource:
        name: ip
        resource_type: {resource_name: IPaddr2}
        resource_option: ["ip={{ address }}", cidr_netmask=24]
        resource_argument: {argument_action: group, argument_option: [site]}

    - name: Create the web server
      community.general.pacemaker_resource:
        name: web
        resource_type: {resource_standard: ocf, resource_provider: heartbeat, resource_name: nginx}
        resource_operation: [{operation_action: monitor, operation_option: [interval=5s]}]
        resource_argument: {argument_action: group, argument_option: [site]}

    - name: Enable the site
      community.general.pacemaker_resource: {name: site, state: enabled}

    - name: Clean up failures
      community.general.pacemaker_cluster: {state: cleanup}

    - name: Read the configuration
      community.general.pacemaker_info:
      register: info
      failed_when: info.resource_info.groups[0].member_ids != ["ip", "web"] or info.cluster_info.nodes | length != 2

    - name: Enter maintenance mode
      community.general.pacemaker_cluster: {state: maintenance}
      tags: [never, maintenance]

    - name: Start the nodes and leave maintenance mode
      community.general.pacemaker_cluster: {state: online, timeout: 60}
      tags: [never, online]
