package kerberos

import (
	"cmp"
	"errors"
	"strings"
)

// Login has the options of a Krb5LoginModule that say where the credentials are. The others, such as storeKey, debug
// and renewTGT, only steer Java.
type Login struct {
	Principal      string // may lack the realm, or be "*"
	UseKeytab      bool
	Keytab         string // empty for the default keytab
	UseTicketCache bool
	TicketCache    string // empty for the default cache
	ServiceName    string
	AcceptOnly     bool // isInitiator=false
}

// ParseLogin reads the options of the Krb5LoginModule of OpenJDK or IBM.
func ParseLogin(options map[string]string) (Login, error) {
	is := func(name, value string) bool { return strings.EqualFold(options[name], value) }
	if is("useKeytab", "true") { // IBM's option of this name takes a path
		return Login{}, errors.New("the Krb5LoginModule has useKeytab=true; write useKeyTab=true")
	}
	l := Login{
		Principal:      options["principal"],
		UseKeytab:      is("useKeyTab", "true") || is("useDefaultKeytab", "true") || options["useKeytab"] != "",
		Keytab:         FilePath(cmp.Or(options["keyTab"], options["useKeytab"])),
		UseTicketCache: is("useTicketCache", "true") || is("useDefaultCcache", "true") || options["useCcache"] != "",
		TicketCache:    FilePath(cmp.Or(options["ticketCache"], options["useCcache"])),
		ServiceName:    options["serviceName"],
		AcceptOnly:     is("isInitiator", "false") || is("credsType", "acceptor"),
	}
	if l.UseKeytab && l.Keytab == "" && options["keytab"] != "" {
		return Login{}, errors.New("the Krb5LoginModule has the option keytab; write keyTab")
	}
	return l, nil
}

// FilePath returns the path in the name of a keytab or a ticket cache, which may begin with its type or be a URL.
func FilePath(name string) string {
	for _, prefix := range []string{"FILE:", "WRFILE:", "file://", "file:"} {
		if path, ok := strings.CutPrefix(name, prefix); ok {
			return path
		}
	}
	return name
}
