#!/bin/sh
# Print a session in data/ with the results of the real tools.
# In this directory: peerlab tool sh record_session.sh [SESSION CIB]
CIB_shadow_dir=$(mktemp -d)
CIB_file=$CIB_shadow_dir/cib.xml
export CIB_file CIB_shadow_dir
cp "data/${2:-cib.xml}" "$CIB_file"
sed -n 's/^\$ //p' "data/${1:-session.txt}" | while read -r call; do
    printf '$ %s\n' "$call"
    sh -c "$call" </dev/null 2>/dev/null || echo "exit $?"
done
rm -r "$CIB_shadow_dir"
