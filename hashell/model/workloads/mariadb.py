"""The profiles of the agents for MariaDB and MySQL, whose monitors delete a PID file that may be another node's."""

from hashell.model.workloads.profile import Profile

_PROGRAMS = ("mysqld", "mariadbd", "mariadb", "mysql")
SERVER = Profile("mariadb", port="3306", programs=_PROGRAMS, has_intrusive_monitor=True, has_fragile_port=True)
_MYSQL = SERVER._replace(services=("mariadb", "mysql", "mysqld"), needs_address=True)
_MARIADB = _MYSQL._replace(
    nodes_parameter="node_list", elects_primary=True, has_write_timeout=lambda _, is_promotable: is_promotable
)
PROFILES = {"mysql": _MYSQL._replace(check_level=10), "mariadb": _MARIADB}
