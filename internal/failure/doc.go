// Package failure keeps a cancellation from hiding a failure. Programs take an error that matches
// context.Canceled for a clean stop, and errors.Join matches whatever one of its parts matches.
package failure
