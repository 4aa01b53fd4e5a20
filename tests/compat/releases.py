"""The commits of earlier releases."""

from __future__ import annotations

RELEASES = {
    "1.0.0": "18083fb83af5cd20f9341619ed841d2b2401cc20",
    "1.1.0": "ba27750bc9022542abbf2b4302fd610d6dcf87b3",
    "1.2.0": "c6de33d69433003bf5b8a0f4317ec8ff468987ff",
    "1.2.1": "b9080aa4ce055038f52598808728313055c1055f",
    "1.2.2": "126e32526bb11404ebf4eba08fecfc7595bd5ed3",
    "1.3.0": "73b91cb46518ca3b295cbcdc589bb4e1c0c92464",
    "1.3.1": "9c1db103f49958b57338d0b6bfb3b385dbb7ed63",
    "1.4.0": "5706fc58439db5732cf60c032ce60e7c227945d8",
    "1.4.1": "a2fdfbff5f2c637e8fa5dc78437e2f2ff7b27ed0",
    "1.5.0": "6e127522f8aa32ce5a39d757d28f70bb49a83b09",
}
