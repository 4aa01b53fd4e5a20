"""ACLs that hide parts of a CIB."""

from __future__ import annotations

from pathlib import Path

CIB = (Path(__file__).parents[2] / "agenttools/data/cib.xml").read_text()


def restrict(denied: str) -> str:
    """Return a CIB of which the user kim may read everything but the matches of an XPath."""
    acls = f"""<acls><acl_role id="most"><acl_permission id="all" kind="read" xpath="/cib"/>
      <acl_permission id="but" kind="deny" xpath="{denied}"/></acl_role>
      <acl_target id="kim"><role id="most"/></acl_target></acls></configuration>"""
    options = '<nvpair id="acl" name="enable-acl" value="true"/><nvpair id="secret" name="db_password" value="x"/>'
    return CIB.replace("</configuration>", acls).replace('<nvpair id="fencing"', f'{options}<nvpair id="fencing"')
