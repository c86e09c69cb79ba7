// Package backup implements "gregor backup", and has what it shares with "gregor restore".
package backup
