// Package lossview tells of the partitions that have gone on without their newest records, and of the groups that read
// them. It reads the reports of package lostend.
//
// The controller alone lists them for health and for gregor repair, so that each is shown once. Any broker explains
// them.
//
// View.reviewing is held while the reports are read and the coordinators asked. [View.Start] starts two goroutines.
package lossview
