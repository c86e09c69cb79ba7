// Package filelimit tells the limit of open files, which the logs and the cache of remote segments share.
package filelimit

import "math"

// none stands for a limit that is absent or unknown.
const none = math.MaxInt32
