//go:build !linux && !darwin

package shortage

func inodes(string) usage { return usage{} }

func descriptors() usage { return usage{} }
