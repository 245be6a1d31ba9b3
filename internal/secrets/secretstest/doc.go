// Package secretstest asks Git which files it would commit. It needs the program git.
package secretstest
