package main

import (
	"context"
	"forebay/sinks"
	"forebay/sinks/lines"
	"net/url"
)

// kind is at-least-once: if an answer is lost, the sink cannot know what the server has stored.
func kind() sinks.Kind {
	return sinks.Kind{
		Name:      "httppost",
		Guarantee: sinks.AtLeastOnce,
		Defaults:  func() sinks.Settings { return &settings{Encoding: lines.Base64} },
		Example: `[sinks.hook.httppost]
url      = "http://127.0.0.1:8422/topics/copies"
encoding = "utf8"  # how keys, values and header values are encoded: base64, utf8 or json
# token  = "${env:HOOK_TOKEN}"`,
	}
}

// settings is the table [sinks.NAME.httppost].
type settings struct {
	URL      string         `toml:"url"`
	Token    sinks.Secret   `toml:"token"`
	Encoding lines.Encoding `toml:"encoding"`
}

func (s *settings) Validate(_ sinks.Setup, report sinks.Report) {
	u, err := url.Parse(s.URL)
	if err != nil || u.Host == "" || u.User != nil || (u.Scheme != "http" && u.Scheme != "https") {
		report("url", "must be an http or https URL without a user name or password")
	}
	sinks.OneOf(report, "encoding", s.Encoding, lines.Base64, lines.UTF8, lines.JSON)
}

func (s *settings) Place() sinks.Place { return sinks.Place{Key: "url", Shared: true} }

func (s *settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	_, err = s.New(env)
	return s.URL, err
}

func (s *settings) New(env sinks.Env) (sinks.Sink, error) {
	encoder, err := lines.New(lines.JSONL, s.Encoding, sinks.Columns(env.Mapper), lines.Options{})
	if err != nil {
		return nil, err
	}
	return &sink{settings: s, env: env, encoder: encoder}, nil
}
