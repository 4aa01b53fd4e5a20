"""A configuration with a password in every kind of place."""

#: Every planted secret contains this text, and nothing else does.
MARK = "Hush"
PLANTED = r"""
node 1: node1 attributes db_password=HushNode dsn="pg://u:HushNodeUrl@db1/x"
property site_token=HushProperty
rsc_defaults backup_pw=HushDefault
rsc_template base ocf:pacemaker:Dummy params passwd=HushTemplate
# the old password: HushComment
primitive web ocf:pacemaker:Dummy description="login with password=HushDescription" \
    params passwd="Hush \"quoted\" Hush" fake="redis://:HushA/HushSlash@db1/0" meta api_key=HushMeta \
    op monitor interval=10s timeout=20s op_params snmp_priv_passwd=HushOperation
primitive cache @base params rule #uname eq node2 passwd=HushRule \
    params fake="-e MYSQL_PWD=HushA,HushComma --password HushArgument"
primitive spare ocf:pacemaker:Dummy params $shared:passwd=HushShared
primitive log ocf:pacemaker:Dummy params @shared replication_passwd=HushRecipe
primitive power stonith:fence_embedded params password=HushFence plug=node3 pcmk_host_list=node3
location web-on-1 web rule -inf: db_password eq HushExpression
location spare-nowhere spare rule -inf: db_password ne HushOther
alert hook /bin/true attributes api_token=HushAlert \
    to "https://chat.example/services/HushFirst" to "https://chat.example/services/HushSecond"
"""
