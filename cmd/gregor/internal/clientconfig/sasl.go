package clientconfig

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func (f file) mechanism() (sasl.Mechanism, error) {
	name := strings.ToUpper(f.get("sasl.mechanism"))
	if name != "PLAIN" && name != "SCRAM-SHA-256" && name != "SCRAM-SHA-512" {
		return nil, f.errorf("sasl.mechanism",
			"must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; GSSAPI (Kafka's default) and OAUTHBEARER are not supported")
	}
	module, options, err := parseJAAS(f.get("sasl.jaas.config"))
	user, password := options["username"], options["password"]
	switch {
	case err != nil && strings.Contains(f.get("sasl.jaas.config"), "\u00a0"):
		return nil, f.errorf("sasl.jaas.config",
			"has a no-break space, as text from a web page often does; type the spaces again")
	case err != nil:
		return nil, f.errorf("sasl.jaas.config", "%w", err)
	case strings.IndexAny(user, "“”„‘’") == 0:
		return nil, f.errorf("sasl.jaas.config", `has typographic quotes; write username="..." password="..."`)
	case !strings.HasSuffix(module, ".PlainLoginModule") && !strings.HasSuffix(module, ".ScramLoginModule"):
		return nil, f.errorf("sasl.jaas.config",
			"the login module is not supported; use Kafka's PlainLoginModule or ScramLoginModule")
	case user == "" || password == "":
		return nil, f.errorf("sasl.jaas.config", `the options username="..." and password="..." are required`)
	case name == "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	}
	auth := scram.Auth{User: user, Pass: password, IsToken: strings.EqualFold(options["tokenauth"], "true")}
	if name == "SCRAM-SHA-256" {
		return auth.AsSha256Mechanism(), nil
	}
	return auth.AsSha512Mechanism(), nil
}

var errJAASSyntax = errors.New(`must have the form MODULE required username="..." password="..."; ` +
	`with a backslash at the end of each line that continues`)

// jaasToken matches a comment, a quoted string, a word, or any other character but white space.
var jaasToken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)/\*.*?(?:\*/|$)|//[^\n]*|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|[^\s=;"']+|\S`)
})

// parseJAAS parses the configuration of one login module: MODULE FLAG NAME=VALUE... ;
func parseJAAS(text string) (module string, options map[string]string, err error) {
	var tokens []string
	for _, token := range jaasToken().FindAllString(text, -1) {
		if !strings.HasPrefix(token, "/*") && !strings.HasPrefix(token, "//") {
			tokens = append(tokens, token)
		}
	}
	// A string without its closing quote takes the rest of the text, so the semicolon is missing then.
	if len(tokens) == 0 || len(tokens)%3 != 0 || tokens[len(tokens)-1] != ";" {
		return "", nil, errJAASSyntax
	}
	options = map[string]string{}
	for rest := tokens[2:]; len(rest) > 1; rest = rest[3:] {
		if rest[1] != "=" || rest[2] == ";" {
			return "", nil, errJAASSyntax
		}
		options[unquote(rest[0])] = unquote(rest[2])
	}
	return tokens[0], options, nil
}

var jaasEscape = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)`)
})

// unquote follows java.io.StreamTokenizer, with which Kafka reads the configuration.
func unquote(token string) string {
	if token[0] != '"' && token[0] != '\'' {
		return token
	}
	return jaasEscape().ReplaceAllStringFunc(strings.TrimSuffix(token[1:], token[:1]), func(escape string) string {
		if code, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
			return string(rune(code))
		}
		if char, _, _, err := strconv.UnquoteChar(escape, 0); err == nil {
			return string(char)
		}
		return escape[1:]
	})
}
