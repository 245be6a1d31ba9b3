// Package textfile reads files as editors save them, and locates mistakes in JSON.
package textfile
