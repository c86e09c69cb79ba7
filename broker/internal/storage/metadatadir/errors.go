package metadatadir

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/broker/internal/core/decision"
	"gregor/internal/meta"
)

// LostError says that the metadata is in none of the directories, although it has existed.
type LostError struct {
	Home     string // where it was last
	searched []string
}

// Cause is the error without its fix.
func (e *LostError) Cause() string {
	return fmt.Sprintf("%s is in none of %s; it was last in %q", meta.FileName, strings.Join(e.searched, ","), e.Home)
}

// Error names the cause and the fix.
func (e *LostError) Error() string {
	return e.Cause() + ": mount that disk and name the directory, or restore the file. To continue without topic " +
		"settings, users and quotas, run " + decision.OfflineCommand(e.searched...)
}

// TwinError says that several directories have metadata.
type TwinError struct {
	found    []metadataFile
	searched []string
}

// Files returns the paths of the metadata files.
func (e *TwinError) Files() (paths []string) {
	for _, f := range e.found {
		paths = append(paths, filepath.Join(f.dir, meta.FileName))
	}
	return paths
}

// Cause is the error without its fix.
func (e *TwinError) Cause() string {
	text := fmt.Sprintf("%s is in both %s", meta.FileName, e.found[0])
	for _, f := range e.found[1:] {
		text += " and " + f.String()
	}
	return text
}

// Error names the cause and the fix.
func (e *TwinError) Error() string {
	return e.Cause() + ". Choose one with " + decision.OfflineCommand(e.searched...)
}

// OutdatedError says that Apache Kafka has run on the directories since gregor, or may have.
type OutdatedError struct {
	Cause string
	// Evidence has the names of the files from which this follows.
	Evidence []string
	searched []string
}

// Error names the cause and the fix.
func (e *OutdatedError) Error() string {
	return e.Cause + ". Choose whose topics and settings to keep with " + decision.OfflineCommand(e.searched...)
}
