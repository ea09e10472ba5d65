package httpingest

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

const (
	// csvKey names the administrative value that holds the csvHistory.
	csvKey = "posted.csv"
	// headerWarningTime is how long the warning about a changed header lasts.
	headerWarningTime = 24 * time.Hour
	// headerChangePause is the least time between two stored changes of one topic's header, so that
	// senders with different headers do not cause a log entry for each request.
	headerChangePause = time.Minute
	// maxShownColumn bounds the name of an ambiguous column, in bytes.
	maxShownColumn = 256
)

// CSVSighting is a stored body of CSV with a header row. Nodes exchange it and logs store it.
type CSVSighting struct {
	Receiver  string    `json:"receiver"`
	Topic     string    `json:"topic"`
	At        time.Time `json:"at"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	// The other fields are those of httpin.CSVBody.
	Header          string `json:"header,omitempty"`
	Layout          uint64 `json:"layout"`
	Names           uint64 `json:"names"`
	AmbiguousColumn string `json:"ambiguousColumn,omitempty"`
}

// csvTopic is what the gateway remembers about the CSV of one topic.
type csvTopic struct {
	// Current is the first request that had the current header.
	Current CSVSighting `json:"current"`
	// Changed is true if Current replaced OldHeader. ByPosition is true if rows were text then.
	Changed    bool   `json:"changed,omitempty"`
	OldHeader  string `json:"oldHeader,omitempty"`
	ByPosition bool   `json:"byPosition,omitempty"`
	// Ambiguous is the first request with ambiguous numbers, or nil.
	Ambiguous *CSVSighting `json:"ambiguous,omitempty"`
}

// csvHistory has an entry for each topic that has received CSV with a header row.
type csvHistory []csvTopic

// parseCSVHistory treats an unreadable value as empty, because the history only feeds warnings.
func parseCSVHistory(text string) (h csvHistory) {
	if json.Unmarshal([]byte(text), &h) != nil {
		return nil
	}
	return h
}

// nextCSVHistory returns the stored text after some sightings. It returns the same text if they
// bring no news, or if not even a history without headers would fit into a value.
func nextCSVHistory(text string, f *config.File, seen []CSVSighting) string {
	h := parseCSVHistory(text)
	changed := false
	for _, s := range seen {
		if settings, configured := csvSettings(f, s); configured {
			changed = h.add(s, settings) || changed
		}
	}
	if !changed {
		return text
	}
	h = slices.DeleteFunc(h, func(t csvTopic) bool {
		_, configured := csvSettings(f, t.Current)
		return !configured
	})
	next, err := json.Marshal(h)
	if len(next) > state.MaxValue {
		for i := range h {
			h[i].Current.Header, h[i].OldHeader = "…", "…"
		}
		next, err = json.Marshal(h)
	}
	if err != nil || len(next) > state.MaxValue {
		return text
	}
	return string(next)
}

func csvSettings(f *config.File, s CSVSighting) (_ config.PostedCSV, configured bool) {
	from := config.Source{Name: s.Receiver, NamedReceiver: f.Receivers[s.Receiver]}
	if from.HTTP == nil || !slices.Contains(from.PostedTopics(), s.Topic) {
		return config.PostedCSV{}, false
	}
	return from.HTTP.CSV, true
}

// add reports whether the sighting has changed the history.
func (h *csvHistory) add(s CSVSighting, settings config.PostedCSV) bool {
	i := slices.IndexFunc(*h, func(t csvTopic) bool { return t.Current.Receiver == s.Receiver && t.Current.Topic == s.Topic })
	isNew := i < 0
	if isNew {
		i = len(*h)
		*h = append(*h, csvTopic{Current: s})
	}
	headerChanged := (*h)[i].addHeader(s, settings)
	becameAmbiguous := (*h)[i].addNumbers(s, settings)
	return isNew || headerChanged || becameAmbiguous
}

func (t *csvTopic) addHeader(s CSVSighting, settings config.PostedCSV) bool {
	byPosition := settings.Rows == config.RowsText
	differs := s.Names != t.Current.Names || (byPosition && s.Layout != t.Current.Layout)
	justChanged := t.Changed && t.ByPosition == byPosition && s.At.Sub(t.Current.At) < headerChangePause
	if !differs || justChanged {
		return false
	}
	t.Current, t.Changed, t.OldHeader, t.ByPosition = s, true, t.Current.Header, byPosition
	return true
}

func (t *csvTopic) addNumbers(s CSVSighting, settings config.PostedCSV) bool {
	if !isAmbiguous(&s, settings) || isAmbiguous(t.Ambiguous, settings) {
		return false
	}
	s.Header = ""
	t.Ambiguous = &s
	return true
}

// isAmbiguous reports whether a sighting, which may be nil, has numbers that the settings leave open.
func isAmbiguous(s *CSVSighting, settings config.PostedCSV) bool {
	if s == nil || s.AmbiguousColumn == "" || settings.Rows != config.RowsObjects || settings.DecimalSeparator != "" {
		return false
	}
	return !slices.ContainsFunc(settings.TextColumns, func(name string) bool { return strings.EqualFold(name, s.AmbiguousColumn) })
}

// warnings lists the warnings that neither the time nor a setting has ended.
func (h csvHistory) warnings(f *config.File, now time.Time) (list []api.CSVWarning) {
	for _, t := range h {
		settings, configured := csvSettings(f, t.Current)
		if !configured {
			continue
		}
		if isAmbiguous(t.Ambiguous, settings) {
			w := t.Ambiguous.warning()
			w.AmbiguousColumn = record.Private(t.Ambiguous.AmbiguousColumn)
			list = append(list, w)
		}
		readsAlike := t.ByPosition == (settings.Rows == config.RowsText)
		if t.Changed && readsAlike && !settings.AcceptHeaderChanges && now.Sub(t.Current.At) < headerWarningTime {
			w := t.Current.warning()
			w.OldHeader, w.NewHeader, w.ByPosition = record.Private(t.OldHeader), record.Private(t.Current.Header), t.ByPosition
			list = append(list, w)
		}
	}
	return list
}

func (s *CSVSighting) warning() api.CSVWarning {
	return api.CSVWarning{Receiver: s.Receiver, Topic: s.Topic, At: s.At, Partition: s.Partition, Offset: s.Offset}
}
