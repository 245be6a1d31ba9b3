// Command starter runs and operates a proof-of-stake chain with a registry of names. README.md shows how.
package main
