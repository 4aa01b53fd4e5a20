"""Preparation of the nodes for fencing through Redfish, with the trust in the controllers' certificates."""

from __future__ import annotations

import base64
import http.client
import os
import re
import ssl
from collections.abc import Iterator
from pathlib import Path

from hashell.client.diagnostics import Warned, failed
from hashell.deploy.preparation.fencing import PROBE_SECONDS, PowerFencing
from hashell.deploy.preparation.site import Node, problem
from hashell.deploy.preparation.tasks import Command, File, Stage, Task
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.text.decoding import decode_text
from hashell.model.values.scalars import is_true
from hashell.system.limited_reads import read_file

_PEM_CERTIFICATE = r"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----"


def _read_certificates(name: str) -> str:
    """Return the certificates of a PEM or DER file as PEM, without any private key. Raises HashellError."""
    try:
        data = read_file(os.path.expanduser(name))
        found = re.findall(_PEM_CERTIFICATE, decode_text(data)) or [ssl.DER_cert_to_PEM_cert(data).strip()]
        text = "".join(f"{certificate}\n" for certificate in found)
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=text)
    except (OSError, ValueError, TypeError) as error:
        cause = error.strerror if type(error) is not ssl.SSLError and isinstance(error, OSError) else ""
        raise failed(f"cannot read {name}: {cause or 'it is not a certificate'}", reason="cannot-read") from None
    return text


class Redfish(PowerFencing):
    """Verifies the controllers' certificates, unless the user declines.

    fence_redfish has no parameter for a CA or a fingerprint. It needs a certificate that names the controller's
    address, from an issuer in the node's trust store.
    """

    agent, default_port = "fence_redfish", 443

    def inspect(self) -> None:
        super().inspect()
        self._authority_path = f"/usr/local/share/ca-certificates/hashell-{self.values['id']}.crt"
        #: Certificates that the nodes must trust before the agent can log in.
        self.authority = self._authority_problem = ""
        if self.devices and not self.values["ca_file"] and all("ssl_insecure" in own for own in self.devices.values()):
            self.values = {**self.values, "ssl_insecure": "1"}
        copies = (node.host.read_optional(Path(self._authority_path)) for node in self.site.nodes)
        self._installed = next(filter(None, copies), b"").decode()
        if not self.list_options() and self._is_lost("ca_file"):  # or not named, so a new node needs the others'
            self.authority = self._installed
        try:
            if self.values["ca_file"] and not self.authority:
                self.authority = _read_certificates(self.values["ca_file"])
            elif self.values["ca_file"]:
                message = f"{self.values['ca_file']} does not exist, so the nodes keep the certificates that they trust"
                self.warnings.append(Warned(message=message))
        except HashellError as error:
            self._authority_problem = error.diagnostics[0].text()

    def _has_agent(self, node: Node) -> bool:
        return all(task.is_done(node.host) for task in self._list_trust_tasks()) and super()._has_agent(node)

    def derive_values(self) -> dict[str, str]:
        return super().derive_values() | self.list_options()

    def _list_trust_tasks(self) -> list[Task]:
        is_bundled = f"! grep -qvxFf /etc/ssl/certs/ca-certificates.crt {self._authority_path}"
        trust = Command("trust the controllers' certificates", "update-ca-certificates", is_bundled)
        return [File(self._authority_path, self.authority), trust] if self.authority else []

    def _check_parameters(self) -> Iterator[Diagnostic]:
        yield from super()._check_parameters()
        if self.values["ca_file"] and self.list_options():
            message = "ca_file= has no effect with ssl_insecure=1"
            yield problem(message, "leave out one of them", reason="conflicting-arguments")
        elif self._authority_problem:
            hint = "name the certificate of the controllers' CA, or replace ca_file= with ssl_insecure=1 to accept any"
            yield problem(f"ca_file: {self._authority_problem}", hint, reason="cannot-read")

    def list_stages(self) -> list[Stage]:
        trust = [self.site.on_all(*self._list_trust_tasks())] if self.authority else []
        return [*trust, *super().list_stages()]

    def list_packages(self, node: Node) -> list[str]:
        return [*super().list_packages(node), "ca-certificates"]

    def list_options(self) -> dict[str, str]:
        return {"ssl_insecure": self.values["ssl_insecure"]} if is_true(self.values["ssl_insecure"]) else {}

    def build_probe(self) -> str:
        return "exec 3<>/dev/tcp/$0/$1"

    def try_login(self, target: str) -> str | None:
        # The trust store of this host still has the certificates that are to be replaced.
        is_renewed = self._installed and self.authority not in ("", self._installed)
        context = ssl.create_default_context(cadata=self.authority if is_renewed else None)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # whether the agent is as strict depends on its libraries
        if self.authority:
            context.load_verify_locations(cadata=self.authority)
        if self.list_options():
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        # The agent's HTTP library sends Latin-1.
        login = base64.b64encode(f"{self.values['username']}:{self.password}".encode("latin-1")).decode()
        connection = http.client.HTTPSConnection(*self._locate(target), timeout=PROBE_SECONDS, context=context)
        try:
            connection.request("GET", "/redfish/v1/Systems", headers={"Authorization": f"Basic {login}"})
            status = connection.getresponse().status
        except ssl.SSLCertVerificationError as error:
            return f"its certificate is not trusted: {error.verify_message.rstrip('.')}"
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        verdicts: dict[int, bool] = {
            http.client.OK: True,
            http.client.UNAUTHORIZED: False,
            http.client.FORBIDDEN: False,
        }
        return self._describe_login(verdicts.get(status))
