"""Inductive proofs of the protocols. README.md has the theorems and their assumptions."""
