// Package osfile has what the operating system tells about files: the kinds of its errors, the limit of open files, and
// whether an open file is still the one at its path.
package osfile

import "math"

// noLimit stands for a limit of open files that is absent or unknown.
const noLimit = math.MaxInt32
