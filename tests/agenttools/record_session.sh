#!/bin/sh
# Print data/session.txt with the results of the real tools. In this directory: peerlab tool sh record_session.sh
CIB_file=$(mktemp)
export CIB_file
cp data/cib.xml "$CIB_file"
sed -n 's/^\$ //p' data/session.txt | while read -r call; do
    printf '$ %s\n' "$call"
    sh -c "$call" </dev/null 2>/dev/null || echo "exit $?"
done
rm "$CIB_file"
