package opstest_test

import (
	"slices"

	"forebay/internal/test/releaselist"
	"forebay/internal/test/testserver"
)

// The scenarios of TestKubernetesRecipes for the values with which users adapt the chart's pods.

func theChartRunsWhatInitWrites(n namespace) {
	n.env = append(n.env, "KAFKA_PASSWORD=secret")
	n.run("forebay init --brokers 127.0.0.1:1 --kafka-user me --topic orders --records json --to postgres://me:secret@127.0.0.1:1/shop")
	write(n.t, n.dir+"/values.yaml", fromManual(n.t, "yaml", "envFrom:"))
	n.typed("secret generic forebay-tls")
	contains(n.t, n.typed("helm install"), "not in node.dataDir")
	n.allReady("forebay")
	contains(n.t, n.get("configmap forebay").at("data").String(), `dataDir = "/var/lib/forebay/data"`, "${env:KAFKA_PASSWORD}", "${file:orders.password}")
	n.validate("forebay-0")
}

const additions = `
image: {pullPolicy: Always}
env: [{name: RATE, value: "5000"}]
envFrom: [{configMapRef: {name: settings}}]
podLabels: {team: data, tier: "1"}
podAnnotations: {example.com/mesh: "false"}
extraVolumes: [{name: schemas, configMap: {name: schemas}}]
extraVolumeMounts: [{name: schemas, mountPath: /etc/schemas}]
priorityClassName: ingestion
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]
topologySpreadConstraints: [{topologyKey: rack, maxSkew: 2, whenUnsatisfiable: DoNotSchedule}]
openShift: true
podSecurityContext: {supplementalGroups: [1000660000]}
securityContext: {readOnlyRootFilesystem: false}
serviceMonitor: {enabled: true, labels: {release: prometheus}, interval: 30s, readTokenSecret: reader}
`

func theChartsAdditionsReachThePods(n namespace) {
	t := n.t
	n.run("kubectl apply --server-side -f " + testserver.KubernetesTools(t) + "/../servicemonitors.yaml")
	n.await("kubectl get servicemonitors -o name", "")
	n.run("kubectl create priorityclass ingestion --value=1000 --dry-run=client -o yaml | kubectl apply -f -")
	n.writeChartInput()
	write(t, n.dir+"/values.yaml", additions)
	n.run(upgradeRelease("forebay"))
	n.allReady("forebay")
	n.typed("helm template")
	const job = "pods -l app.kubernetes.io/name=forebay-offline"
	n.await("kubectl get "+job+" -o jsonpath='{..labels.team}'", "data")

	node := n.get("pod forebay-0")
	for _, pod := range slices.Concat([]object{node}, n.get(job).at("items").items()) {
		container := pod.at("spec.containers").named("forebay")
		contains(t, pod.at("metadata.annotations").String(), "example.com/mesh:false")
		contains(t, pod.at("spec.affinity.nodeAffinity").String(), "key:disk")
		same(t, map[string][2]any{
			"a label":            {pod.at("metadata.labels.tier"), "1"},
			"the pull policy":    {container.at("imagePullPolicy"), "Always"},
			"a variable":         {container.at("env").named("RATE").at("value"), "5000"},
			"more variables":     {container.at("envFrom"), "[map[configMapRef:map[name:settings]]]"},
			"a volume":           {pod.at("spec.volumes").named("schemas").at("configMap.name"), "schemas"},
			"its mount":          {container.at("volumeMounts").named("schemas").at("mountPath"), "/etc/schemas"},
			"the priority":       {pod.at("spec.priority"), 1000},
			"the pod's security": {pod.at("spec.securityContext"), "map[fsGroupChangePolicy:OnRootMismatch runAsNonRoot:true seccompProfile:map[type:RuntimeDefault] supplementalGroups:[1000660000]]"},
			"a writable root":    {container.at("securityContext"), "map[allowPrivilegeEscalation:false capabilities:map[drop:[ALL]] readOnlyRootFilesystem:false]"},
		})
	}
	contains(t, node.at("spec.affinity.podAntiAffinity").String(), "kubernetes.io/hostname")
	monitor := n.get("servicemonitor forebay")
	endpoints := monitor.at("spec.endpoints").items()
	same(t, map[string][2]any{
		"the spread":          {node.at("spec.topologySpreadConstraints"), "[map[maxSkew:2 topologyKey:rack whenUnsatisfiable:DoNotSchedule]]"},
		"the monitor's label": {monitor.at("metadata.labels.release"), "prometheus"},
		"its endpoints":       {len(endpoints), 3},
		"its interval":        {endpoints[0].at("interval"), "30s"},
		"its token":           {endpoints[0].at("authorization.credentials.name"), "reader"},
	})

	n.run(upgradeRelease("forebay") + " --set-json 'affinity.podAntiAffinity={}'")
	rules := n.get("statefulset forebay").at("spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution")
	same(t, map[string][2]any{"the rules against sharing a machine": {rules, nil}})
}

// unpackLastChart puts the chart of the last release into helm/forebay.
func (n namespace) unpackLastChart() {
	run(n.t, "sh", "-ec", `git archive "$1" helm/forebay | tar -xC "$2"`, "sh", releaselist.Last().Commit, n.dir)
}

// theLastChartsValuesAreReused upgrades in the way that ignores the new chart's values.yaml.
func theLastChartsValuesAreReused(n namespace) {
	n.unpackLastChart()
	n.writeChartInput()
	n.run("helm install forebay helm/forebay -f values.yaml --set-file config=forebay.toml")
	n.allReady("forebay")
	before := n.get("pod forebay-0")
	n.run("helm upgrade forebay ops/helm/forebay --reuse-values")
	n.roll("forebay")
	after := n.get("pod forebay-0")
	for _, key := range []string{"spec.securityContext", "spec.affinity", "spec.topologySpreadConstraints", "spec.volumes"} {
		same(n.t, map[string][2]any{key: {after.at(key), before.at(key)}})
	}
}
