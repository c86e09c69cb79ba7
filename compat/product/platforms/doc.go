// Package platforms tests gregor on a developer's laptop: on Windows, or else under Wine, and across a sleep.
package platforms
