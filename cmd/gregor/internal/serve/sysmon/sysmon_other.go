//go:build !linux

package sysmon

// Start does nothing on this system.
func Start() (stop func()) { return func() {} }
