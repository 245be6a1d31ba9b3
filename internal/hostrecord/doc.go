// Package hostrecord defines the stored keys and the tip record of package host that package
// node/recovery also reads. They are a stored format: a change must keep existing stores readable.
package hostrecord
