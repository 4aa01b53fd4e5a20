"""The options `--output-as` and `--output-to` of `cibadmin` and `crm_diff`."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from tests.agenttools.conftest import Run

OLD, NEW = "'<cib epoch=\"1\"><a/></cib>'", "'<cib epoch=\"2\"><b/></cib>'"


@pytest.mark.parametrize(
    ("call", "code", "tag"),
    [
        ("cibadmin -Q", 0, "output"),
        ("cibadmin -Q -o nodes", 0, "output"),
        ("cibadmin --empty", 0, "output"),
        (f"crm_diff -O {OLD} -N {NEW}", 1, "patchset"),
        (f"crm_diff -O {OLD} -p patch.xml", 0, "updated"),
    ],
)
def test_xml_result_holds_the_text_output(run: Run, call: str, code: int, tag: str) -> None:
    Path("patch.xml").write_text(run(f"crm_diff -O {OLD} -N {NEW}")[1])
    text, xml = run(call), run(f"{call} --output-as=xml")
    result = etree.XML(xml[1])
    assert text[0] == xml[0] == code and result.find("status").get("code") == str(code)
    assert [each.tag for each in result] == [tag, "status"] and result.findtext(tag) == text[1]
    assert run(f"{call} --output-as=none") == (code, "", "")


@pytest.mark.parametrize(
    ("call", "code"),
    [
        ("cibadmin -B", 0),
        ("cibadmin -E", 107),
        ("cibadmin -Q --xpath //missing", 105),
        (f"crm_diff -O {OLD} -N {OLD}", 0),
        (f"crm_diff -O {OLD} -N '<'", 65),
    ],
)
def test_xml_result_without_a_document_has_only_the_status(run: Run, call: str, code: int) -> None:
    status, out, err = run(f"{call} --output-as=xml")
    [element] = etree.XML(out)
    assert (status, element.get("code"), err) == (code, str(code), "")
    assert (element.find("errors/error") is not None) is bool(code)


def test_digest_is_an_attribute(run: Run) -> None:
    result = etree.XML(run(f"cibadmin -5 -X {OLD} --output-as=xml")[1])
    assert result.find("md5-sum").get("digest") == run(f"cibadmin -5 -X {OLD}")[1].strip()


def test_node_paths_are_a_document(run: Run) -> None:
    call = "cibadmin -Q --xpath //node -e"
    paths = etree.XML(etree.XML(run(f"{call} --output-as=xml")[1]).findtext("output"))
    assert [each.get("id") for each in paths] == run(call)[1].splitlines() != []


@pytest.mark.parametrize("call", ["cibadmin -Q", f"crm_diff -O {OLD} -N {NEW}"])
def test_output_goes_to_the_named_file(run: Run, call: str) -> None:
    code, text, _ = run(call)
    assert run(f"{call} --output-to=-") == (code, text, "")
    assert run(f"{call} --output-to=out") == (code, "", "") and Path("out").read_text() == text
    assert run(f"{call} --output-to=out --output-as=xml") == (code, "", "")
    assert etree.parse("out").getroot()[0].text == text


def test_output_file_may_be_the_input(run: Run) -> None:
    Path("patch.xml").write_text(run(f"crm_diff -O {OLD} -N {NEW}")[1])
    Path("file.xml").write_text(OLD.strip("'"))
    patched = run("crm_diff -o file.xml -p patch.xml")[1]
    assert run("crm_diff -o file.xml -p patch.xml --output-to=file.xml")[0] == 0
    assert run("crm_diff -o file.xml -p missing.xml --output-to=file.xml")[0] == 65
    assert Path("file.xml").read_text() == patched


def test_unwritable_output_file_prevents_the_change(run: Run) -> None:
    before = run("cibadmin -Q")
    assert run("cibadmin -B --output-to=missing/out")[0] == 1
    assert run("cibadmin -Q") == before


@pytest.mark.parametrize("call", ["cibadmin -Q", "crm_diff -o cib.xml -n cib.xml"])
def test_a_new_or_existing_output_file_is_private(run: Run, call: str) -> None:
    Path("old").touch()
    Path("old").chmod(0o644)
    for name in ("old", "new"):
        assert run(f"{call} --output-to={name}")[0] == 0
        assert Path(name).stat().st_mode & 0o777 == 0o600
