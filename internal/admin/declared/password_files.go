package declared

import (
	"context"
	"errors"
	"os"

	"gregor/internal/admin"
)

// PasswordFiles follows the password files of a state that has been applied. It is not safe for concurrent use.
type PasswordFiles struct{ users []user }

// PasswordFiles leaves out pipes and devices, which can be read only once.
func (s *State) PasswordFiles() *PasswordFiles {
	f := new(PasswordFiles)
	for _, u := range s.users {
		if info, err := os.Stat(u.passwordFile); u.passwordFile != "" && (err != nil || info.Mode().IsRegular()) {
			f.users = append(f.users, u)
		}
	}
	return f
}

// Paths returns the paths of the files.
func (f *PasswordFiles) Paths() (paths []string) {
	for _, u := range f.users {
		paths = append(paths, u.passwordFile)
	}
	return paths
}

// ApplyChanges sets each password that has changed in its file, and returns those users. A file that stays the same
// undoes nothing that an operator, or a node with a newer file, has set since. A password is set again by the next
// call unless remember succeeds.
func (f *PasswordFiles) ApplyChanges(
	ctx context.Context, target Target, remember func(context.Context, []Grant) error,
) (changed []string, failed error) {
	for i, u := range f.users {
		password, err := admin.ReadPasswordFile(u.passwordFile)
		if err != nil {
			failed = errors.Join(failed, u.wrap(err))
			continue
		}
		if password == u.password {
			continue
		}
		u.password = password
		plan, err := Prepare(ctx, target, &State{users: []user{u}}, func(Change) bool { return false })
		if err == nil {
			err = plan.Apply(ctx)
		}
		if err == nil {
			err = remember(ctx, []Grant{u.grant()})
		}
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		f.users[i] = u
		changed = append(changed, u.name)
	}
	return changed, failed
}
