// Package settingsweb serves the settings of topics, groups and brokers, with one page and one pair of JSON routes for
// all of them. The value of a sensitive setting is in no response and in no line of the audit log.
//
// The package has no locks and no goroutines.
package settingsweb
