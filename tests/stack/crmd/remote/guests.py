"""The resources and constraints of a guest node."""

from __future__ import annotations

RESOURCES = (
    '<resources><primitive id="fence" class="stonith" type="fence_dummy"/>'
    '<primitive id="vm" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="vm-a">'
    '<nvpair id="vm-r" name="remote-node" value="g1"/></meta_attributes>'
    '<operations><op id="vm-m" name="monitor" interval="10s"/></operations></primitive>'
    '<primitive id="d" class="ocf" provider="heartbeat" type="Dummy"><operations>'
    '<op id="d-m" name="monitor" interval="5s"/></operations></primitive></resources>'
)
PLACES = '<constraints><rsc_location id="l1" rsc="d" node="g1" score="100"/></constraints>'
