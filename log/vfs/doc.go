// Package vfs is the file-system seam below the store: what the log calls, and nothing more, so that crashes, short
// writes, full disks and failing disks are tests.
//
// This package and faultfs are part of gregor's promised Go API, because broker.Config takes an FS.
//
// Implementations: OS (this package), crashfs (memory, can lose what was not synced) and faultfs (wraps another and
// fails chosen calls). The interfaces say what is durable after which call.
//
// On Windows, OS renames and removes open files as Unix does, if the same value has opened them. Its lock order is:
//
//  1. windowsFS.mu
//  2. windowsFile.mu
package vfs
