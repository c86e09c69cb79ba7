package controller

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/meta"
)

func TestPlanningDoesNotListTheTopics(t *testing.T) {
	c := start(t)
	plan := func() {
		if results, err := c.CreateTopics(t.Context(), []NewTopic{auto("t.new_one", 1, 1)}, true); err != nil || results[0].Err != nil {
			t.Fatal(results, err)
		}
	}
	c.mustCreate(t, "t.0", 1)
	alone := testing.AllocsPerRun(5, plan)
	var many []NewTopic
	for i := range 1000 {
		many = append(many, auto(fmt.Sprint("t.many_", i), 1, 1))
	}
	if _, err := c.CreateTopics(t.Context(), many, false); err != nil {
		t.Fatal(err)
	}
	if crowded := testing.AllocsPerRun(5, plan); crowded > 2*alone {
		t.Errorf("%v allocations beside 1,000 topics, and %v beside one", crowded, alone)
	}
}

func TestCollisionsWithStoredTopics(t *testing.T) {
	for name, tree := range map[string]meta.Tree{
		"searched": openTree(t, treeFile(t)),
		"listed":   struct{ meta.Tree }{openTree(t, treeFile(t))},
	} {
		c := startOn(t, tree)
		for _, existing := range []string{"a.b_c", "a_b.cd", "a.b-c", "_", "z."} {
			c.mustCreate(t, existing, 1)
		}
		for topic, want := range map[string]error{
			"a.b_c": kerr.TopicAlreadyExists, "a_b.c": kerr.InvalidTopicException, "a.b.cd": kerr.InvalidTopicException,
			"a_b-c": kerr.InvalidTopicException, "z_": kerr.InvalidTopicException,
			"a_b": nil, "a.b_": nil, "a.b_ce": nil, "z": nil, "._": nil,
		} {
			results, err := c.CreateTopics(t.Context(), []NewTopic{auto(topic, 1, 1)}, true)
			if err != nil || !errors.Is(results[0].Err, want) {
				t.Errorf("%s: %s: got %v, %v, want %v", name, topic, results, err, want)
			}
		}
	}
}
