package textfile

import "gregor/internal/textfile"

// ReadFile calls [textfile.ReadFile].
func ReadFile(path string, limit int) (string, error) { return textfile.ReadFile(path, limit) }

// Decode calls [textfile.Decode].
func Decode(raw []byte) (string, error) { return textfile.Decode(raw) }
