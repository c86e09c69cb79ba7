// What the console adds to pages that already work without it: local times, copying, the theme switch, filtering
// without a reload, previews that an edit withdraws, and regions that refresh themselves.

const refreshMillis = 5000;
const typingMillis = 150;
const timeoutMillis = 35000; // a little more than the broker allows a request

// Times

/**
 * Shows a time in the browser's zone, and in UTC on hover.
 * @param {HTMLTimeElement} element
 */
function localize(element) {
  const time = new Date(element.dateTime);
  if (Number.isNaN(time.getTime())) return;
  const local = new Date(time.getTime() - time.getTimezoneOffset() * 60000).toISOString().replace("T", " ");
  const [from, to] = { minute: [-13, -8], millisecond: [0, -1] }[element.dataset.local] ?? [0, -5];
  element.textContent = local.slice(from, to);
  element.title = time.toISOString().replace("T", " ").replace("Z", " UTC");
}

/**
 * Adds the browser's zone to a time that has none, because the page shows times in that zone and the broker takes UTC.
 * @param {HTMLInputElement} input
 */
function addZone(input) {
  const [, date, hour, rest] = input.value.trim().match(/^(\d{4}-\d\d-\d\d)?(?:[ T]*(\d\d?)(:[\d:.]+))?$/) ?? [];
  if (!date && !hour) return;
  const two = (/** @type {number} */ n) => String(Math.floor(n)).padStart(2, "0");
  const clock = hour ? two(Number(hour)) + rest : "00:00";
  const text = date ? `${date}T${clock}` : clock;
  const east = -(date ? new Date(text) : new Date()).getTimezoneOffset();
  if (!east) return;
  input.value = `${text}${east > 0 ? "+" : "-"}${two(Math.abs(east) / 60)}:${two(Math.abs(east) % 60)}`;
}

/**
 * Prepares an element that has entered the page.
 * @param {Element} root
 */
function enhance(root) {
  const all = (/** @type {string} */ kind) => [...(root.matches(kind) ? [root] : []), ...root.querySelectorAll(kind)];
  all("time[data-local]").forEach(localize);
  // Not every browser lets the keyboard reach an area that scrolls.
  for (const area of all(".scroll, pre.value, pre.hex")) area.tabIndex = 0;
}

// Copying

/**
 * Copies a button's data-copy. Without the clipboard, which needs HTTPS or localhost, it selects the text beside it.
 * @param {HTMLElement} button
 */
async function copy(button) {
  button.dataset.label ??= button.textContent;
  try {
    await navigator.clipboard.writeText(button.dataset.copy);
    button.textContent = "Copied";
  } catch {
    getSelection().selectAllChildren(button.previousElementSibling ?? button.parentElement);
    button.textContent = "Press Ctrl+C";
  }
  setTimeout(() => (button.textContent = button.dataset.label), 1500);
}

// Charts

/**
 * Shows the values under the pointer in a chart's legend, and the latest ones when the pointer leaves.
 * @param {PointerEvent} event
 */
function readChart(event) {
  const plot = event.target.closest(".plot svg");
  if (!plot) return;
  const chart = plot.closest(".chart");
  const figures = [...chart.querySelectorAll("[data-readings]")];
  const series = figures.map((figure) => figure.dataset.readings.split("|"));
  const steps = Math.max(1, ...series.map((values) => values.length - 1));
  const box = plot.getBoundingClientRect();
  const step = Math.min(Math.max(Math.round(((event.clientX - box.x) / box.width) * steps), 0), steps);
  const [start, , end] = [...chart.querySelectorAll(".times time")].map((time) => Date.parse(time.dateTime));
  const moment = new Date(start + ((end - start) * step) / steps).toLocaleTimeString("en-GB");
  const left = event.type === "pointerout";
  figures.forEach((figure, i) => (figure.textContent = left ? figure.dataset.latest : series[i][step] || "–"));
  chart.querySelector(".moment").textContent = left ? "" : moment;
  plot.querySelector(".cursor").setAttribute("d", left ? "" : `M${(1000 * step) / steps},0V100`);
}

// Theme

/** Switches between light and dark. Choosing the system's theme means following the system again. */
function switchTheme() {
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const next = (document.documentElement.dataset.theme || system) === "dark" ? "light" : "dark";
  document.documentElement.dataset.theme = next === system ? "" : next;
  try {
    localStorage.setItem("theme", document.documentElement.dataset.theme);
  } catch {
    // Storage is turned off: the choice lasts for this page.
  }
}

// Previews

/**
 * Hides the preview of a form, with the button that confirms it, while the form says something else.
 * @param {HTMLFormElement} form
 */
function withdrawOnEdit(form) {
  const valuesOf = (/** @type {HTMLFormElement} */ one) => new URLSearchParams(new FormData(one)).toString();
  const previewed = form.cloneNode(true);
  previewed.reset(); // the browser may already have put back what was typed on an earlier visit
  const compare = () => {
    const edited = valuesOf(form) !== valuesOf(previewed);
    for (const preview of document.querySelectorAll("[data-preview]")) preview.hidden = edited;
  };
  form.addEventListener("input", compare);
  form.addEventListener("change", compare);
  addEventListener("pageshow", compare);
}

// Live regions

/** @type {AbortController | null} the reload in flight */
let loading = null;

/**
 * Reports whether replacing a region would take away the keyboard's place, a selection or typed text.
 * @param {Element} region
 * @returns {boolean}
 */
function inUse(region) {
  const selection = getSelection();
  return (
    region.querySelector(":focus-visible, :active, .plot svg:hover") !== null ||
    (!selection.isCollapsed && selection.containsNode(region, true))
  );
}

/**
 * Replaces a region's content, and keeps what the reader has opened and scrolled.
 * @param {Element} region
 * @param {Element} fresh
 */
function replace(region, fresh) {
  const keyed = (/** @type {Element} */ root) =>
    [...root.querySelectorAll("details")].map((details, i) => [details.id || i, details]);
  const before = new Map(keyed(region));
  for (const [key, details] of keyed(fresh)) details.open = before.get(key)?.open ?? details.open;
  const scrolled = [...region.querySelectorAll(".scroll")].map((area) => area.scrollLeft);
  region.replaceChildren(...fresh.childNodes);
  region.querySelectorAll(".scroll").forEach((area, i) => (area.scrollLeft = scrolled[i] ?? 0));
}

/**
 * Loads the page's URL again and takes over its live regions.
 * @param {boolean} asked whether the reader asked for it, so that regions in use are replaced too
 */
async function reload(asked) {
  loading?.abort();
  const own = (loading = new AbortController());
  const stale = document.getElementById("stale");
  try {
    const signal = AbortSignal.any([own.signal, AbortSignal.timeout(timeoutMillis)]);
    const response = await fetch(location.href, { signal, headers: { Accept: "text/html" } });
    if (response.redirected || response.status === 401) throw new Error("the session has ended. Reload to log in");
    if (!response.ok) throw new Error(`the broker answered with status ${response.status}. Reload to see why`);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    for (const region of document.querySelectorAll("[data-live][id]")) {
      const fresh = page.getElementById(region.id);
      if (fresh && (asked || !inUse(region))) replace(region, fresh);
    }
    stale.hidden = true;
  } catch (error) {
    if (own.signal.aborted) return;
    const reason = error.name === "Error" ? error.message : "the broker does not answer";
    const text = `This page is out of date: ${reason}.`;
    if (stale.textContent !== text) stale.textContent = text; // or a screen reader would repeat it
    stale.hidden = false;
  } finally {
    if (loading === own) loading = null;
  }
}

/**
 * Filters a list while the reader types.
 * @param {HTMLFormElement} form
 */
function filterOnInput(form) {
  let timer = 0;
  form.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      const url = new URL(location.href);
      url.search = new URLSearchParams([...new FormData(form)].filter(([, value]) => value !== "")).toString();
      history.replaceState(null, "", url);
      reload(true);
    }, typingMillis);
  });
}

/**
 * Refreshes the live regions while the page is visible and not paused.
 * @param {HTMLElement} pause the button that pauses
 */
function refreshRegularly(pause) {
  const refresh = () => {
    if (!document.hidden && !loading && !pause.hasAttribute("data-paused")) reload(false);
  };
  setInterval(refresh, refreshMillis);
  document.addEventListener("visibilitychange", refresh);
  pause.addEventListener("click", () => {
    const paused = pause.toggleAttribute("data-paused");
    pause.textContent = paused ? "Paused" : "Live";
    pause.title = paused ? "Resume updates" : "Pause updates";
    refresh();
  });
}

enhance(document.body);
new MutationObserver((changes) => {
  for (const node of changes.flatMap((change) => [...change.addedNodes])) {
    if (node instanceof Element) enhance(node);
  }
}).observe(document.body, { childList: true, subtree: true });

document.addEventListener("click", (event) => {
  const button = event.target.closest("[data-copy]");
  if (button) copy(button);
});
document.addEventListener("submit", (event) => event.target.querySelectorAll("[data-time]").forEach(addZone));
document.addEventListener("pointermove", readChart);
document.addEventListener("pointerout", readChart);
document.addEventListener("keydown", (event) => {
  const search = document.querySelector("input[type=search]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.closest("input, textarea, select")) return;
  if (!search) return;
  event.preventDefault();
  search.focus();
  search.select();
});
document.getElementById("theme")?.addEventListener("click", switchTheme);
document.querySelectorAll("form[data-filter]").forEach(filterOnInput);
document.querySelectorAll("form:has([data-previews])").forEach(withdrawOnEdit);
document.querySelectorAll("#pause").forEach(refreshRegularly);
