// Package apply is gregor apply, the command for gregor/internal/admin/declared.
package apply
