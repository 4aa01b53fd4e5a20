"""What this release is: its version and day, which packages take from here, and the feature set it speaks."""

VERSION = "1.0.1"
#: For the man pages and the changelogs of packages.
RELEASED = "2026-12-29"
#: By this word a DC and its messages say that they are ours.
OUR_MARK = "hashell"
#: The CRM feature set this project speaks.
FEATURE_SET = "3.20.0"
