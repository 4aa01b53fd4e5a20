"""hashell's settings for needrestart, evaluated and matched by Perl as needrestart 3.6 does it."""

import shutil
import subprocess
from pathlib import Path

import pytest

from hashell.deploy import host_setup
from hashell.model.workloads import SPARED_UNITS

LIST_RESTARTED = r"""
use strict;
my %nrconf = (override_rc => {});
my $file = shift;
eval do { local(@ARGV, $/) = $file; <> };
die $@ if $@;
foreach my $unit (@ARGV) {
    my ($pattern) = grep { $unit =~ /$_/ } keys %{$nrconf{override_rc}};
    print "$unit\n" if !defined $pattern || $nrconf{override_rc}{$pattern};
}
"""


@pytest.mark.skipif(not shutil.which("perl"), reason="needs perl")
def test_needrestart_spares_only_the_cluster_and_the_units_of_agents():
    spared = ["hashelld.service", "nfs-mountd.service", "fsidd.service", "rpc-statd.service", *SPARED_UNITS]
    others = ["ssh.service", "my-rpcbind.service", "nfs-blkmap.service"]
    settings = Path(host_setup.__file__).with_name("needrestart.conf")
    output = subprocess.check_output(["perl", "-e", LIST_RESTARTED, settings, *spared, *others], text=True)
    assert output.split() == others
