package jaas

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/files/textfile"
)

// The login modules of Kafka.
const (
	PlainModule       = "org.apache.kafka.common.security.plain.PlainLoginModule"
	SCRAMModule       = "org.apache.kafka.common.security.scram.ScramLoginModule"
	OAuthBearerModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
)

// DigestModule is the login module of ZooKeeper.
const DigestModule = "org.apache.zookeeper.server.auth.DigestLoginModule"

// maxFileSize leaves room for about 100,000 users.
const maxFileSize = 8 << 20

// Module is a login module with its options. Its control flag has no effect in Kafka and is not kept.
type Module struct {
	Class   string
	Options map[string]string
	// Err says why a module of a file must not be used. It is no reason to do without the other modules.
	Err error
	// Warnings name the users that were left out, and what Java reads in a way that was probably not meant.
	Warnings []string
}

// File has the modules of each section of a file.
type File map[string][]Module

// ParseLine reads the value of sasl.jaas.config: CLASS FLAG NAME=VALUE... ;
func ParseLine(text string) (Module, error) {
	tokens, err := scan(text)
	if err != nil {
		return Module{}, err
	}
	p := &parser{text: text, tokens: tokens}
	if err := p.firstDoubt(tokens); err != nil {
		return Module{}, err
	}
	m, err := p.module()
	if t := p.next(); err == nil && t.kind != endOfText {
		return Module{}, p.fail(t, "text follows the semicolon; give one login module, with one semicolon at its end")
	}
	return m, err
}

// ParseOptions reads NAME=VALUE... as in a login module.
func ParseOptions(text string) (map[string]string, error) {
	tokens, err := scan(text)
	if err != nil {
		return nil, err
	}
	p, m := &parser{text: text, tokens: tokens}, Module{Options: map[string]string{}}
	for err = p.firstDoubt(tokens); err == nil && p.peek().kind != endOfText; {
		err = p.option(&m)
	}
	return m.Options, err
}

// ReadFile reads a file of sections: NAME { MODULE... };
func ReadFile(path string) (File, error) {
	text, err := textfile.ReadFile(path, maxFileSize)
	if err != nil {
		return nil, err
	}
	file, err := parseFile(text)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", path, err)
	}
	return file, nil
}

func parseFile(text string) (File, error) {
	tokens, err := scan(text)
	if err != nil {
		return nil, err
	}
	p := &parser{text: text, tokens: tokens, inFile: true, properties: map[string]string{}}
	file, err := p.file()
	if err != nil { // a doubt on the way here is the likely cause
		return nil, cmp.Or(p.firstDoubt(tokens[:len(tokens)-len(p.tokens)+1]), err)
	}
	return file, nil
}

func (p *parser) file() (_ File, err error) {
	file := File{}
	for p.peek().kind != endOfText {
		name := p.next()
		if !name.isText() || p.next().kind != '{' {
			return nil, p.fail(name, "expected a section, such as KafkaServer { ... };")
		}
		if _, twice := file[name.text]; twice {
			return nil, p.fail(name, "an earlier section has the same name; put all its modules into one")
		}
		if file[name.text], err = p.section(); err != nil {
			return nil, err
		}
	}
	return file, nil
}

type parser struct {
	text   string
	tokens []token
	inFile bool
	notes  int // the errors and warnings of modules so far

	properties map[string]string // those that were looked up
	expanded   int               // the bytes that they have added
}

func (p *parser) peek() token { return p.tokens[0] }

func (p *parser) next() token {
	t := p.peek()
	if t.kind != endOfText {
		p.tokens = p.tokens[1:]
	}
	return t
}

func (p *parser) fail(at token, problem string) error { return errorAt(p.text, at.offset, problem) }

func (p *parser) firstDoubt(tokens []token) error {
	if i := slices.IndexFunc(tokens, func(t token) bool { return t.doubt != "" }); i >= 0 {
		return p.fail(tokens[i], tokens[i].doubt)
	}
	return nil
}

// section reads what follows the opening brace.
func (p *parser) section() (modules []Module, err error) {
	for p.peek().kind != '}' {
		if p.peek().kind == endOfText {
			return nil, p.fail(p.peek(), "the section does not end; add };")
		}
		m, err := p.module()
		if err != nil {
			return nil, err
		}
		modules = append(modules, m)
	}
	if brace := p.next(); p.next().kind != ';' {
		return nil, p.fail(brace, "add a semicolon after the closing brace")
	}
	return modules, nil
}

func (p *parser) module() (Module, error) {
	class := p.next()
	switch {
	case !class.isText():
		return Module{}, p.fail(class, "expected the class of a login module")
	case p.peek().kind == '=':
		return Module{}, p.fail(class, "expected the class of a login module; only its last option ends with a semicolon")
	case class.kind == quoted && strings.Contains(class.text, " "):
		return Module{}, p.fail(class, "remove the quotes around the whole login module")
	}
	flags := []string{"required", "requisite", "sufficient", "optional"}
	if flag := p.next(); !slices.Contains(flags, strings.ToLower(flag.text)) {
		return Module{}, p.fail(flag, `expected the word "required" after the class of the login module`)
	}
	m := Module{Class: class.text, Options: map[string]string{}}
	if class.doubt != "" {
		m.Err = p.note(class, class.doubt)
	}
	for p.peek().kind != ';' {
		if err := p.option(&m); err != nil {
			return Module{}, err
		}
	}
	p.next()
	return m, nil
}

func (p *parser) option(m *Module) error {
	name := p.next()
	switch {
	case name.kind == endOfText || name.kind == '}':
		return p.fail(name, "the login module is not terminated by a semicolon; add ; after its last option")
	case name.kind == ',':
		return p.fail(name, "remove the comma; spaces separate the options, and a value with a comma needs quotes")
	case name.kind == word && strings.HasSuffix(name.text, "LoginModule") && p.peek().kind != '=':
		return p.fail(name, "add a semicolon before this login module")
	case !name.isText() || p.next().kind != '=':
		return p.fail(name, `expected name="value"; a value with spaces or punctuation needs quotes`)
	}
	value := p.next()
	if !value.isText() {
		return p.fail(value, `expected a value in quotes after "="`)
	}
	if m.Options[name.text] = value.text; p.inFile {
		p.reviewOption(m, name, value)
	}
	return nil
}
