package maven

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gregor/compat/harness"
)

// Loading classes takes over half the CPU of a short JVM, and a class data sharing archive saves most of that. The
// cache has a folder with these files for each JDK and list of jars.
const (
	jarsFile     = "classpath"
	archiveFile  = "classes.jsa"
	archivedFile = "archived" // the classes in the archive
	loadedSuffix = ".loaded"  // the classes that one JVM has loaded

	// recordedRuns is how often a test binary records what a main class loads, which depends on its arguments.
	recordedRuns = 4
)

// ClassOptions returns the JVM's options for a class path. They select the archive of its jars, and record the loaded
// classes for Archive. The JVM ignores an archive that it cannot use.
func ClassOptions(java, classPath, mainClass string) []string {
	var jars, others []string
	for _, entry := range filepath.SplitList(classPath) {
		if strings.HasSuffix(entry, "/*") {
			jars = append(jars, entry)
		} else if filepath.Base(filepath.Dir(entry)) == classesFolder {
			others = append(others, entry)
		} else {
			return []string{"-cp", classPath} // its order may matter
		}
	}
	dir, err := archiveDir(java, strings.Join(jars, ":"))
	if err != nil {
		return []string{"-cp", classPath}
	}
	// An archive holds only jars, and they must begin the class path.
	options := []string{"-Xlog:disable", "-cp", strings.Join(append(jars, others...), ":")}
	if _, err := os.Stat(filepath.Join(dir, archiveFile)); err == nil {
		options = append(options, "-XX:SharedArchiveFile="+filepath.Join(dir, archiveFile))
	}
	for run := range recordedRuns {
		claim := filepath.Join(dir, fmt.Sprint(filepath.Base(os.Args[0]), "-", mainClass, "-", run))
		if os.Mkdir(claim, 0o755) == nil {
			return append(options, "-XX:DumpLoadedClassList="+filepath.Join(claim, "%p"+loadedSuffix))
		}
	}
	return options
}

// archiveDir creates the folder for these jars. A new JDK or a new download of the jars gets another folder.
func archiveDir(java, jars string) (string, error) {
	cache, err := harness.CacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	for _, path := range append(filepath.SplitList(jars), java) {
		info, err := os.Stat(strings.Replace(path, "*", ".done", 1))
		if err != nil {
			return "", err
		}
		fmt.Fprintln(sum, path, info.ModTime().UnixNano())
	}
	dir := filepath.Join(cache, "archives", fmt.Sprintf("%s-%.6x", filepath.Base(filepath.Dir(jars)), sum.Sum(nil)))
	if _, err := os.Stat(filepath.Join(dir, jarsFile)); err == nil {
		return dir, nil
	}
	return dir, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, jarsFile), []byte(jars), 0o644))
}

// Archive builds archives of the classes that earlier tests have loaded, and returns their folder. Tests do not build
// them, because that would delay the start of a JVM by seconds.
func Archive(ctx context.Context) (root string, err error) {
	err = harness.Once("archives", func(cache string) error {
		root = filepath.Join(cache, "archives")
		files, err := filepath.Glob(filepath.Join(root, "*", jarsFile))
		for _, file := range files {
			err = errors.Join(err, updateArchive(ctx, filepath.Dir(file)))
		}
		return err
	})
	return root, err
}

// updateArchive builds the archive in dir if it would grow by more than a tenth.
func updateArchive(ctx context.Context, dir string) error {
	jars, err := os.ReadFile(filepath.Join(dir, jarsFile))
	if err != nil {
		return err
	}
	java, err := JavaFor(ctx, string(jars))
	if err != nil {
		return err
	}
	if current, _ := archiveDir(java, string(jars)); current != dir {
		return nil // it belongs to another JDK
	}
	classes := loadedClasses(dir)
	archived, _ := os.ReadFile(filepath.Join(dir, archivedFile))
	if len(classes) <= len(archived)*11/10 {
		return nil
	}
	// Running JVMs have mapped the old archive, so it is replaced and not overwritten.
	list, archive := filepath.Join(dir, archivedFile), filepath.Join(dir, archiveFile)
	if err := os.WriteFile(list+".new", classes, 0o644); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, java, "-Xshare:dump", "-Xmx512m", serialCollector, "-cp", string(jars),
		"-XX:SharedClassListFile="+list+".new", "-XX:SharedArchiveFile="+archive+".new")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("archive the classes in %s: %w\n%s", dir, err, out[max(0, len(out)-1000):])
	}
	return errors.Join(os.Rename(archive+".new", archive), os.Rename(list+".new", list))
}

// loadedClasses merges the lists that JVMs have written below dir.
func loadedClasses(dir string) (merged []byte) {
	seen := map[string]bool{}
	lists, _ := filepath.Glob(filepath.Join(dir, "*", "*"+loadedSuffix))
	for _, list := range lists {
		text, _ := os.ReadFile(list)
		for line := range strings.Lines(string(text)) {
			// A killed JVM leaves half a line. Newer JDKs add ids, which hold only within one list.
			line, whole := strings.CutSuffix(line, "\n")
			line, _, _ = strings.Cut(line, " id: ")
			if whole && !seen[line] {
				seen[line] = true
				merged = fmt.Appendln(merged, line)
			}
		}
	}
	return merged
}
