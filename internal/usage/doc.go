// Package usage runs a command line of package cobra, and makes its help and its errors readable.
//
// No error names a function or a type of Go. A person at a terminal also gets help that fits its
// width, and the nearest command after a typo. A pipe gets the help and those errors unchanged.
package usage
