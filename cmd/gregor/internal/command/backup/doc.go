// Package backup implements "gregor backup", and has what it shares with "gregor backup restore".
package backup
