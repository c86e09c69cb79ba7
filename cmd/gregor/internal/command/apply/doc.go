// Package apply is gregor apply, the command for gregor/internal/declared.
package apply
