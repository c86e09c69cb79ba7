//go:build !linux

package serve

// CalmSysmon does nothing on this system.
func CalmSysmon() (stop func()) { return func() {} }
