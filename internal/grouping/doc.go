// Package grouping reads whole numbers in the form that commands print on a terminal, such as 1,000,000.
package grouping
