"""The rules by which the DC holds back actions of a transition that are unsafe or needless for now."""
