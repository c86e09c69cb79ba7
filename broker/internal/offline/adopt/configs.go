package adopt

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
	"gregor/internal/files/textfile"
)

// Configs is what the directories do not tell of topics.
type Configs struct {
	// Topics are the own keys of each topic that is named.
	Topics map[string]map[string]string
	// Described are the topics whose id and number of partitions are known, too.
	Described map[string]Described
	// Rest are the keys of topics that are not named, nil when the file says nothing about them.
	Rest map[string]string

	// brokers holds dynamic broker settings by broker id; "" is the default for all brokers.
	brokers map[string]map[string]string
	// typed holds the line of each topic name that was written by hand, and so may be misspelled.
	typed map[string]int
	// settings lists the topic settings in the order of the file, for errors that name the line.
	settings []fileSetting
}

type fileSetting struct {
	line              int
	topic, key, value string
}

// Described is what kafka-topics.sh says of a topic.
type Described struct {
	ID         [16]byte // zeros for none
	Partitions int32
}

func (c Configs) of(topic string) (map[string]string, bool) {
	if keys, ok := c.Topics[topic]; ok {
		return maps.Clone(keys), true
	}
	return maps.Clone(c.Rest), c.Rest != nil
}

// Limits of a configuration file, in bytes.
const (
	maxConfigLine = 1 << 20
	maxConfigFile = 256 << 20
)

// ReadConfigs reads the output of kafka-topics.sh --describe or kafka-configs.sh --describe from any version of Kafka,
// and lines of the form
//
//	topic key=value key=value
//
// A topic alone on a line has no settings of its own. The topic * stands for all topics that are not named. Comments
// and the tools' log lines are skipped. Any other line is an error that names the line, because a dropped setting can
// make retention delete records. Inspect validates the topics' keys and values.
func ReadConfigs(r io.Reader) (Configs, error) {
	text, err := textfile.Read(r, maxConfigFile)
	if file, ok := r.(*os.File); ok && err != nil {
		err = fmt.Errorf("%s: %w", file.Name(), err)
	}
	if err != nil {
		return Configs{}, fmt.Errorf("topic configurations: %w", err)
	}
	p := newConfigParser()
	for line := range strings.Lines(text) {
		p.line++
		if err := p.parseLine(line); err != nil {
			return Configs{}, fmt.Errorf("topic configurations, line %d: %w", p.line, err)
		}
	}
	if len(p.Topics) == 0 && p.Rest == nil && len(p.brokers) == 0 {
		return Configs{}, errors.New("topic configurations: the file names no topic; " +
			"save the output of kafka-topics.sh --describe while Kafka runs, or leave out --configs")
	}
	return p.Configs, nil
}

// configParser holds the state of ReadConfigs between lines.
type configParser struct {
	Configs
	tools toolPatterns
	key   *regexp.Regexp // matches "key=" in a list of settings

	line         int
	unterminated bool   // the line has no line break, so the file may be truncated
	section      setter // receives the entries below a heading of kafka-configs.sh; nil outside of a section
	withDefaults bool   // the section was printed with --all
	logging      bool   // the tool is logging its client settings, one on each line
}

// setter stores one setting of a topic or broker.
type setter func(key, value string) error

func newConfigParser() *configParser {
	return &configParser{
		Configs: Configs{
			Topics: map[string]map[string]string{}, Described: map[string]Described{},
			brokers: map[string]map[string]string{}, typed: map[string]int{},
		},
		tools: newToolPatterns(),
		key:   regexp.MustCompile(`(?:^|[ ,;])([A-Za-z][\w.-]*) ?=`),
	}
}

func (p *configParser) parseLine(line string) error {
	if len(line) > maxConfigLine {
		return fmt.Errorf("the line is longer than %d bytes; put each topic on its own line", maxConfigLine)
	}
	p.unterminated = !strings.HasSuffix(line, "\n")
	// Terminals, mail and editors change tabs and indentation, so neither has a meaning.
	text := strings.Join(strings.Fields(p.tools.color.ReplaceAllString(line, "")), " ")
	if text == "" || text[0] == '#' {
		return nil
	}
	if ok, err := p.parseToolLine(text); ok {
		return err
	}
	p.section = nil
	text, _, _ = strings.Cut(text, " #")
	topic, list, _ := strings.Cut(text, " ")
	if topic != "*" && controller.CheckName(topic) != nil || list != "" && !p.startsWithKey(list) {
		return fmt.Errorf("%.200q is neither \"topic key=value\" nor a topic as kafka-topics.sh or kafka-configs.sh "+
			"describe it; correct or remove the line", text)
	}
	p.typed[topic] = p.line
	return p.parseList(list, p.topicSetter(topic))
}

func (p *configParser) startsWithKey(text string) bool {
	at := p.key.FindStringIndex(text)
	return at != nil && at[0] == 0
}

// parseList reads key=value pairs. A value ends at the next key, because it may itself contain commas.
func (p *configParser) parseList(list string, set setter) error {
	if list != "" && !p.startsWithKey(list) {
		return fmt.Errorf("%.200q does not start with key=value; correct the line", list)
	}
	keys := p.key.FindAllStringSubmatchIndex(list, -1)
	for i, at := range keys {
		end := len(list)
		if i+1 < len(keys) {
			end = keys[i+1][0]
		}
		value := strings.TrimSpace(strings.TrimRight(list[at[1]:end], " ,;"))
		if err := set(list[at[2]:at[3]], unquote(value)); err != nil {
			return err
		}
	}
	return nil
}

// unquote removes the quotes, or the brackets of kafka-configs.sh --add-config, around a value.
func unquote(value string) string {
	for _, pair := range []string{`""`, `''`, `[]`} {
		if last := len(value) - 1; last > 0 && value[0] == pair[0] && value[last] == pair[1] {
			value = value[1:last]
		}
	}
	return value
}

func (p *configParser) topicSetter(topic string) setter {
	keys := p.keys(topic)
	return func(key, value string) error {
		p.settings = append(p.settings, fileSetting{p.line, topic, key, value})
		keys[key] = value
		return nil
	}
}

func (p *configParser) brokerSetter(id string) setter {
	if p.brokers[id] == nil {
		p.brokers[id] = map[string]string{}
	}
	return func(key, value string) error {
		if err := config.CheckValue(key, value); err != nil && isLogSetting(key) {
			return fmt.Errorf("%w; correct or remove the setting", err)
		}
		p.brokers[id][key] = value
		return nil
	}
}

func (c *Configs) keys(topic string) map[string]string {
	if topic == "*" {
		if c.Rest == nil {
			c.Rest = map[string]string{}
		}
		return c.Rest
	}
	if c.Topics[topic] == nil {
		c.Topics[topic] = map[string]string{}
	}
	return c.Topics[topic]
}
