// Keeps the page up to date, and sends the order that a button carries.

const REFRESH_MS = 1000;
const TYPING_MS = 200;
// The width of a chart's labels, in the units of its viewBox.
const LABELS_WIDTH = 130;
// The time without an answer after which the figures on the page count as stale.
const SILENCE_MS = 5000;
const SILENT = "Trial does not answer, so this page is out of date. Its process may be paused or very busy.";
const ONE_SIDE = "A split needs two sides. Tick some nodes, but not all.";
const ENDED = "The cluster has stopped; this is its last state. The terminal shows where the report is.";

// In Trial's web page the cluster runs in a worker, and the frame around this page answers in place of a server.
const request = window.frameElement?.request ?? fetch;
document.body.classList.toggle("framed", request !== fetch);

const live = document.getElementById("live");
const problem = document.getElementById("problem");
let isOrdering = false;
let chartsWidth = 0;
let typing;

function complain(text) {
  if (problem.textContent !== text) problem.textContent = text;
  problem.hidden = text === "";
  document.body.classList.toggle("ended", text === ENDED || text === SILENT);
}

function loseContact() {
  complain(SILENT);
  const status = live.querySelector("#status");
  if (!status) return;
  status.className = "warn";
  status.firstChild.textContent = "The page has lost contact with the cluster.";
  status.lastChild.textContent = " It goes on when Trial answers again.";
  live.querySelectorAll(".tiles b").forEach((figure) => (figure.textContent = "–"));
}

// Changes only what differs, so that focus, scroll positions and a click in progress survive.
function update(parent, wanted) {
  const children = [...wanted.childNodes];
  children.forEach((child, index) => {
    const old = parent.childNodes[index];
    if (!old) return parent.append(child);
    if (old.isEqualNode(child)) return;
    if (old.nodeName !== child.nodeName || !(old instanceof Element)) return old.replaceWith(child);
    for (const name of old.getAttributeNames()) if (!child.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of child.attributes) old.setAttribute(name, value);
    update(old, child);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

// Keeps a copy of a chart's labels in view while the chart scrolls sideways.
function pinLabels(chart) {
  const { width, height } = chart.viewBox.baseVal;
  const labels = chart.cloneNode(false);
  const texts = [...chart.querySelectorAll("text")].filter((text) => Number(text.getAttribute("x")) < LABELS_WIDTH);
  labels.append(...texts.map((text) => text.cloneNode(true)));
  labels.setAttribute("viewBox", `0 0 ${LABELS_WIDTH} ${height}`);
  labels.setAttribute("aria-hidden", "true");
  labels.style.width = `${(100 * LABELS_WIDTH) / width}%`;
  const frame = document.createElement("figure");
  chart.replaceWith(frame);
  frame.append(chart, labels);
}

// While the user is at the list, a healed fault keeps its row. Otherwise the next Heal would move under the pointer.
function keepHealedRows(list) {
  if (!live.querySelector("#faults ul:hover, #faults ul :focus-visible")) return;
  live.querySelectorAll("#faults li[data-fault]").forEach((old, index) => {
    if (list.querySelector(`[data-fault="${old.dataset.fault}"]`)) return;
    const row = old.cloneNode(true);
    row.querySelector(".note").textContent = "healed";
    row.querySelector("button").setAttribute("aria-disabled", "true");
    list.querySelector(".none")?.remove();
    list.insertBefore(row, list.children[index] ?? null);
  });
}

function show(html) {
  const wanted = document.createElement("template");
  wanted.innerHTML = html;
  wanted.content.querySelectorAll("#time .scroll > svg").forEach(pinLabels);
  keepHealedRows(wanted.content.querySelector("#faults ul"));
  const focused = document.activeElement;
  update(live, wanted.content);
  if (!focused.isConnected) live.querySelector("#faults button").focus({ preventScroll: true });
  const charts = live.querySelector("#time .scroll");
  if (chartsWidth !== charts.clientWidth) charts.scrollLeft = charts.scrollWidth;
  chartsWidth = charts.clientWidth;
}

// Trial does the searching, because the page has only the worst rows of a long table.
function searches() {
  const fields = [...live.querySelectorAll("input[type=search]")];
  return fields.map(({ name, value }) => `${name}=${encodeURIComponent(value)}`).join("&");
}

async function refresh() {
  const silence = setTimeout(loseContact, SILENCE_MS);
  const html = await request(`/live?${searches()}`).then((response) => response.ok && response.text()).catch(() => false);
  clearTimeout(silence);
  if (!html) return complain(ENDED);
  if ([ENDED, SILENT].includes(problem.textContent)) complain("");
  show(html);
}

async function order({ route, body }) {
  const [method, path] = route.split(" ");
  const answer = await request(path, { method, body }).then((response) => response.json()).catch(() => ({ error: ENDED }));
  complain(answer.error ?? "");
  await refresh();
}

// Returns the ticked nodes and the others, unless one of the two sides is empty.
function sides() {
  const names = (state) => [...live.querySelectorAll(`#sides input${state}`)].map((box) => box.value);
  const both = [names(":checked"), names(":not(:checked)")];
  return both.every((side) => side.length > 0) ? both : undefined;
}

async function split({ route }) {
  const between = sides();
  if (!between) return complain(ONE_SIDE);
  await order({ route, body: JSON.stringify({ partition: { between } }) });
}

document.addEventListener("input", ({ target }) => {
  if (problem.textContent === ONE_SIDE && sides()) complain("");
  if (target.type !== "search") return;
  clearTimeout(typing);
  typing = setTimeout(refresh, TYPING_MS);
});

document.addEventListener("click", ({ target, detail: clicks }) => {
  const button = target.closest("button[data-route]");
  // After the first click of a double click, a broker's Heal may already stand for its next fault.
  if (clicks > 1) return;
  if (!button || button.getAttribute("aria-disabled") === "true" || isOrdering) return;
  isOrdering = true;
  const send = button.closest("#sides") ? split : order;
  send(button.dataset).finally(() => (isOrdering = false));
});

for (;;) {
  const began = performance.now();
  if (!document.hidden) await refresh();
  // The cluster waits while it is drawn, so a large one is drawn less often.
  const pause = Math.max(REFRESH_MS, 3 * (performance.now() - began));
  await new Promise((resolve) => setTimeout(resolve, Math.min(pause, 5 * REFRESH_MS)));
}
