package e2e_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// browser is one tab of a real Chromium. It speaks the DevTools protocol over a pair of pipes:
// JSON messages that end with a zero byte.
type browser struct {
	t       *testing.T
	pid     int // also that of its process group
	to      *os.File
	session string

	mu      sync.Mutex
	calls   int
	waiting map[int]chan devtoolsMessage
	// complaints holds the console's messages, which include failed requests and violations of the CSP.
	complaints []string
	// exceptions holds the uncaught errors and rejected promises of scripts. Any of them fails the test.
	exceptions []string
}

type devtoolsMessage struct {
	ID                    int
	Method                string
	Params, Result, Error json.RawMessage
}

type object = map[string]any

// browserWait bounds each wait for the page.
const browserWait = 90 * time.Second

// The window widths that every view must fit. Chromium runs without scrollbars here, so the width
// of a vertical scrollbar is subtracted from the laptop's 1,366 px.
const (
	phoneWidth  = 360
	laptopWidth = 1366 - 17
)

func newBrowser(t *testing.T) *browser {
	t.Helper()
	//nolint:usetesting // Its children write a moment longer than the test lasts.
	dir, err := os.MkdirTemp(shared.dir, "chromium-")
	if err != nil {
		t.Fatal(err)
	}
	commands, to, err1 := os.Pipe()
	from, answers, err2 := os.Pipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	cmd := exec.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe", "--user-data-dir="+dir,
		"--no-first-run", "--hide-scrollbars", "--disable-dev-shm-usage", "--disable-background-networking", "--disable-component-update",
		"--disable-extensions", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "about:blank")
	// Chromium ends when the pipe closes, so it does not outlive a test that is killed.
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{commands, answers}, system.Child(true)
	process, err := subprocess.Start(cmd)
	commands.Close()
	answers.Close()
	if err != nil {
		t.Fatalf("starting Chromium, which .ci/install-chromium installs: %v", err)
	}
	b := &browser{t: t, pid: process.PID(), to: to, waiting: map[int]chan devtoolsMessage{}}
	var reading sync.WaitGroup
	reading.Go(func() { b.read(bufio.NewReader(from)) })
	t.Cleanup(func() {
		process.Kill()
		to.Close()
		from.Close()
		reading.Wait()
		if thrown := b.thrown(); thrown != "" {
			t.Errorf("a script has failed: %s", thrown)
		}
	})
	var tab struct{ TargetID, SessionID string }
	b.call("Target.createTarget", object{"url": "about:blank"}, &tab)
	b.call("Target.attachToTarget", object{"targetId": tab.TargetID, "flatten": true}, &tab)
	b.session = tab.SessionID
	for _, domain := range []string{"Page", "Runtime", "Log"} {
		b.call(domain+".enable", nil, nil)
	}
	b.call("Emulation.setFocusEmulationEnabled", object{"enabled": true}, nil)
	b.screen(laptopWidth, "light")
	return b
}

func (b *browser) read(from *bufio.Reader) {
	for {
		text, err := from.ReadBytes(0)
		var m devtoolsMessage
		if err != nil || json.Unmarshal(text[:len(text)-1], &m) != nil {
			return
		}
		b.mu.Lock()
		if answer := b.waiting[m.ID]; answer != nil {
			answer <- m
			delete(b.waiting, m.ID)
		} else if m.Method == "Runtime.exceptionThrown" {
			b.exceptions = append(b.exceptions, string(m.Params))
		} else if m.Method == "Runtime.consoleAPICalled" || m.Method == "Log.entryAdded" {
			b.complaints = append(b.complaints, string(m.Params))
		}
		b.mu.Unlock()
	}
}

// thrown returns the first script error since the last call, or "". The others are usually its repetitions.
func (b *browser) thrown() (first string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.exceptions) > 0 {
		first, b.exceptions = b.exceptions[0], nil
	}
	return first
}

func (b *browser) call(method string, params object, result any) {
	b.t.Helper()
	if err := b.try(method, params, result); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) try(method string, params object, result any) error {
	answer := make(chan devtoolsMessage, 1)
	b.mu.Lock()
	b.calls++
	b.waiting[b.calls] = answer
	request := object{"id": b.calls, "method": method}
	b.mu.Unlock()
	if params != nil {
		request["params"] = params
	}
	if b.session != "" {
		request["sessionId"] = b.session
	}
	text, _ := json.Marshal(request)
	if _, err := b.to.Write(append(text, 0)); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	select {
	case m := <-answer:
		if m.Error != nil {
			return fmt.Errorf("%s: %s", method, m.Error)
		}
		if result == nil {
			return nil
		}
		return json.Unmarshal(m.Result, result)
	case <-time.After(browserWait):
		return fmt.Errorf("%s: Chromium does not answer", method)
	}
}

// eval returns the value of an expression, or nil if it throws or the page is being replaced.
func (b *browser) eval(format string, args ...any) any {
	var answer struct{ Result struct{ Value any } }
	_ = b.try("Runtime.evaluate", object{"expression": fmt.Sprintf(format, args...), "returnByValue": true, "awaitPromise": true}, &answer)
	return answer.Result.Value
}

// until waits for an expression to be true.
func (b *browser) until(format string, args ...any) {
	b.t.Helper()
	expression := fmt.Sprintf(format, args...)
	await.That(b.t, expression, func() bool {
		if thrown := b.thrown(); thrown != "" {
			b.t.Fatalf("a script has failed: %s", thrown)
		}
		return b.eval("new Promise((done) => setTimeout(done, 50)).then(() => Boolean((%s)))", expression) == true
	}, func() string { return fmt.Sprint(b.eval("document.body.innerText"), b.complained()) })
}

// shows waits until the text of an element matches a regular expression.
func (b *browser) shows(selector, pattern string) {
	b.t.Helper()
	b.until("[...document.querySelectorAll(%q)].some((e) => RegExp(%q).test(e.innerText))", selector, pattern)
}

func (b *browser) open(url string) { b.t.Helper(); b.call("Page.navigate", object{"url": url}, nil) }

func (b *browser) screen(width int, scheme string) {
	b.t.Helper()
	height := map[bool]int{true: 768, false: 740}[width > 700]
	b.call("Emulation.setDeviceMetricsOverride", object{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
	b.call("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// press presses keys, one after the other.
func (b *browser) press(keys ...string) {
	b.t.Helper()
	for _, key := range keys {
		event := object{"type": "keyDown", "key": key, "windowsVirtualKeyCode": map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, "Home": 36}[key]}
		if key == "Enter" {
			event["text"] = "\r"
		}
		b.call("Input.dispatchKeyEvent", event, nil)
		event["type"] = "keyUp"
		b.call("Input.dispatchKeyEvent", event, nil)
	}
}

func (b *browser) typeText(text string) {
	b.t.Helper()
	b.call("Input.insertText", object{"text": text}, nil)
}

// tabTo presses Tab until the focus is on the element with that name.
func (b *browser) tabTo(name string) {
	b.t.Helper()
	await.That(b.t, "Tab to reach "+name, func() bool {
		if b.eval("((e) => e.ariaLabel ?? (e.name || e.textContent))(document.activeElement)") == name {
			return true
		}
		b.press("Tab")
		return false
	}, func() string { return fmt.Sprint(b.eval("document.body.innerText")) })
}

// focus waits for a control that Tab can reach, and focuses it directly.
func (b *browser) focus(name string) {
	b.t.Helper()
	b.until(`[...document.querySelectorAll('a, button, input, [tabindex]')]
		.some((e) => (e.ariaLabel ?? (e.name || e.textContent)) === %q && e.tabIndex >= 0 && (e.focus(), e === document.activeElement))`, name)
}

// unnamed lists the controls, tables, pictures and regions to which a screen reader gets no name.
func (b *browser) unnamed() (roles []string) {
	b.t.Helper()
	var tree struct {
		Nodes []struct {
			Ignored    bool
			Role, Name struct{ Value string }
		}
	}
	b.call("Accessibility.getFullAXTree", nil, &tree)
	needs := strings.Fields("button link textbox searchbox combobox slider image table figure region navigation dialog heading columnheader rowheader")
	seen := 0
	for _, n := range tree.Nodes {
		if !n.Ignored && slices.Contains(needs, n.Role.Value) {
			seen++
			if strings.TrimSpace(n.Name.Value) == "" {
				roles = append(roles, n.Role.Value)
			}
		}
	}
	if seen == 0 {
		b.t.Error("the accessibility tree is empty")
	}
	return roles
}

// complained returns the complaints since the last call, without those that have one of the words.
func (b *browser) complained(expected ...string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.complaints
	b.complaints = nil
	return slices.DeleteFunc(all, func(text string) bool {
		return slices.ContainsFunc(expected, func(word string) bool { return strings.Contains(text, word) })
	})
}

// photograph saves the page in both widths and colours, if FOREBAY_SCREENSHOTS names a folder.
func (b *browser) photograph(name string) {
	b.t.Helper()
	dir := os.Getenv("FOREBAY_SCREENSHOTS")
	if dir == "" {
		return
	}
	for _, width := range []int{phoneWidth, laptopWidth} {
		for _, scheme := range []string{"dark", "light"} {
			b.screen(width, scheme)
			height := b.eval("Math.min(Math.max(document.body.scrollHeight, innerHeight), 2200)")
			var shot struct{ Data []byte }
			b.call("Page.captureScreenshot", object{
				"captureBeyondViewport": true, "optimizeForSpeed": true, "clip": object{"x": 0, "y": 0, "width": width, "height": height, "scale": 1},
			}, &shot)
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)), shot.Data, 0o600); err != nil {
				b.t.Fatal(err)
			}
		}
	}
}
