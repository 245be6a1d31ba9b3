// Package textfile reads files as editors save them, locates mistakes in JSON, and explains
// the errors of parsers.
package textfile
