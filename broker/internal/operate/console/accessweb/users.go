package accessweb

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/accessview"
)

func userURL(name string) string { return "/users/" + web.Segment(name) }

func prepareUser(r *web.Request, name, password string) (accessview.Change, error) {
	c, err := accessview.AddUser(r.Context(), r.Caller, name, password)
	if errors.Is(err, accessview.ErrUserExists) {
		err = web.Errorf(http.StatusConflict, "%v", err)
	}
	return c, err
}

// removesRights is true unless the form was sent with its box cleared.
func removesRights(r *web.Request) bool {
	return r.Method != http.MethodPost || r.PostForm.Has("rights")
}

func addUserJSON(w http.ResponseWriter, r *web.Request) error {
	return addUser.serveJSON(w, r, func() (accessview.Change, error) {
		var body struct {
			Name     string `json:"name"`
			Password string `json:"password"`
		}
		if err := r.ReadJSON(&body, web.MaxBody); err != nil {
			return accessview.Change{}, unquoted(err)
		}
		c, err := prepareUser(r, body.Name, body.Password)
		return c, cmp.Or(err, accessview.CheckPassword(body.Password)) // also in a dry run
	})
}

func changePasswordJSON(w http.ResponseWriter, r *web.Request) error {
	return changePassword.serveJSON(w, r, func() (accessview.Change, error) {
		var body struct {
			Password string `json:"password"`
		}
		if err := r.ReadJSON(&body, web.MaxBody); err != nil {
			return accessview.Change{}, unquoted(err)
		}
		c, err := accessview.ChangePassword(r.Context(), r.Caller, r.Name("user"), body.Password)
		return c, cmp.Or(err, accessview.CheckPassword(body.Password)) // also in a dry run
	})
}

// unquoted replaces the error of a body with a password, since a badly quoted password can end up in that error.
func unquoted(err error) error {
	if web.ProblemOf(err).Status != http.StatusBadRequest {
		return err
	}
	return web.BadRequest(`the body is not valid; send a JSON object in UTF-8 with only the string "password", ` +
		`and "name" for a new user`)
}

func removeUserJSON(w http.ResponseWriter, r *web.Request) error {
	return removeUser.serveJSON(w, r, func() (accessview.Change, error) {
		if err := r.NoBody("dry_run", "plan", "force", "rights"); err != nil {
			return accessview.Change{}, err
		}
		rights, err := r.Bool("rights")
		if err != nil {
			return accessview.Change{}, err
		}
		return accessview.RemoveUser(r.Context(), r.Caller, r.Name("user"), rights)
	}, "rights")
}

// typedPassword returns the password of a form, and never one from the URL.
func typedPassword(r *web.Request) (string, error) {
	if r.PostForm.Get("password") != r.PostForm.Get("repeated") {
		return "", web.BadRequest("the two passwords differ; nothing was changed")
	}
	return r.PostForm.Get("password"), nil
}

func addUserForm() form {
	return form{
		action: addUser, path: "/users/add", file: "user.html", tab: usersTab,
		ready: func(r *web.Request) bool { return r.Param("name") != "" },
		fields: func(r *web.Request) (map[string]string, error) {
			return map[string]string{"name": r.Param("name")}, nil
		},
		prepare: func(r *web.Request) (accessview.Change, error) {
			password, err := typedPassword(r)
			if err != nil {
				return accessview.Change{}, err
			}
			return prepareUser(r, r.Param("name"), password)
		},
	}
}

func passwordForm() form {
	return form{
		action: changePassword, path: "/users/{user}/password", file: "password.html", tab: usersTab,
		prepare: func(r *web.Request) (accessview.Change, error) {
			password, err := typedPassword(r)
			if err != nil {
				return accessview.Change{}, err
			}
			return accessview.ChangePassword(r.Context(), r.Caller, r.Name("user"), password)
		},
	}
}

func removeUserForm() form {
	return form{
		action: removeUser, path: "/users/{user}/remove", file: "remove_user.html", tab: usersTab,
		prepare: func(r *web.Request) (accessview.Change, error) {
			return accessview.RemoveUser(r.Context(), r.Caller, r.Name("user"), true)
		},
		narrow: func(r *web.Request) (accessview.Change, error) {
			return accessview.RemoveUser(r.Context(), r.Caller, r.Name("user"), removesRights(r))
		},
		fields: func(r *web.Request) (map[string]string, error) {
			return map[string]string{"rights": strconv.FormatBool(removesRights(r))}, nil
		},
		word: func(r *web.Request) string { return ui.ConfirmWord(r.Name("user"), "remove") },
	}
}
