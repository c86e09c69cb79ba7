// What the records page adds to its links and forms: the live tail, and a search that goes on by itself. Keys and
// values enter the page only as text nodes, or as elements that the broker has rendered.

const maxRows = 2000;

const rows = document.getElementById("rows");

/**
 * A record as the API sends it.
 * @typedef {object} TailRecord
 * @property {number} partition
 * @property {string} offset
 * @property {string | null} timestamp
 * @property {string | null} key
 * @property {string} key_encoding
 * @property {string | null} value
 * @property {string} value_encoding
 * @property {string} [transaction]
 * @property {string[]} [truncated]
 * @property {Decoded} [key_decoded]
 * @property {Decoded} [value_decoded]
 */

/**
 * A key or a value that names a schema.
 * @typedef {object} Decoded
 * @property {string} [json]
 * @property {boolean} [truncated]
 * @property {string} [error]
 */

/**
 * Returns a new element. Children that are strings become text.
 * @param {string} tag
 * @param {object} properties
 * @param {...(Node | string)} children
 * @returns {HTMLElement}
 */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/**
 * Loads another page of records. If the user is over a quota or the broker is busy, it waits and tries again.
 * @param {string} url
 * @param {AbortSignal} [signal]
 * @returns {Promise<Document>}
 */
async function load(url, signal) {
  for (;;) {
    const response = await fetch(url, { signal, headers: { Accept: "text/html" } });
    if (response.status === 429) {
      await new Promise((resolve) => setTimeout(resolve, 1000 * (Number(response.headers.get("Retry-After")) || 1)));
      continue;
    }
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (response.ok && page.getElementById("rows")) return page;
    throw new Error(page.querySelector("[role=alert]")?.textContent ?? "reload the page to see why");
  }
}

function showTable() {
  document.getElementById("records").hidden = rows.children.length === 0;
  if (rows.children.length > 0) document.getElementById("no-records")?.remove();
}

// Search

/**
 * Takes steps of the search until it is complete, has filled the page, or is stopped. Each step has older matches than
 * the one before, so the page is the same for everyone who opens its address.
 * @param {HTMLElement} panel
 */
async function search(panel) {
  const [summary, stop] = ["summary", "stop"].map((id) => document.getElementById(`search-${id}`));
  const footer = document.getElementById("matches");
  const progress = panel.querySelector("progress");
  const limit = Number(panel.dataset.limit);
  const running = new AbortController();
  stop.onclick = () => running.abort();
  stop.hidden = false;
  try {
    for (let more = true; more; ) {
      const url = new URL(document.getElementById("search-next").href);
      url.searchParams.set("limit", Math.max(1, limit - rows.children.length));
      const page = await load(url.href, running.signal);
      const found = [...page.getElementById("rows").children];
      if (found.length > 0 && panel.hasAttribute("data-latest")) rows.replaceChildren();
      rows.append(...found);
      showTable();
      document.getElementById("unavailable")?.remove();
      panel.after(...page.querySelectorAll("#unavailable"));
      summary.replaceChildren(...page.getElementById("search-summary").childNodes);
      footer.firstElementChild.replaceWith(page.getElementById("matches").firstElementChild);
      document.getElementById("shown")?.replaceChildren(rows.children.length.toLocaleString("en"));
      document.getElementById("search-next").remove();
      const link = page.getElementById("search-next");
      if (link) {
        const next = new URL(link.getAttribute("href"), location.href);
        next.searchParams.set("limit", limit);
        footer.append(Object.assign(link, { href: next.href }));
      }
      more = page.getElementById("search").hasAttribute("data-continue");
      if (more) {
        const { max, value } = page.querySelector("progress");
        Object.assign(progress, { max, value });
      }
    }
    progress.remove();
  } catch (error) {
    if (!running.signal.aborted) summary.textContent = `The search is not finished: ${error.message}.`;
  } finally {
    if (document.activeElement === stop) document.getElementById("search-next")?.focus();
    stop.hidden = true;
  }
}

/**
 * Pastes line breaks as escapes, which a search understands. The input would drop them.
 * @param {ClipboardEvent} event
 */
function pasteLines(event) {
  const input = event.target;
  const text = event.clipboardData.getData("text").replace(/[\r\n]+$/, "");
  if (!text.includes("\n")) return;
  event.preventDefault();
  input.setRangeText(text.replace(/\r?\n/g, "\\n"), input.selectionStart, input.selectionEnd, "end");
}

// Live tail

/**
 * Replaces the escapes of JSON that stand for characters beyond ASCII.
 * @param {string} text
 * @returns {string}
 */
function unescapeLetters(text) {
  if (!/^[{["]/.test(text)) return text;
  return text.replace(/\\u(?!00[0-7])([\da-f]{4})|\\./gi, (all, code) =>
    code ? String.fromCharCode(parseInt(code, 16)) : all,
  );
}

/**
 * Returns the beginning of a key or a value on one line, with invisible characters escaped.
 * @param {TailRecord} record
 * @param {"key" | "value"} field
 * @returns {HTMLElement}
 */
function preview(record, field) {
  const { json, truncated } = record[`${field}_decoded`] ?? {};
  const data = json ?? record[field];
  const cut = json ? truncated : record.truncated?.includes(field);
  if (!data) return element("span", { className: "muted" }, data === null ? "null" : "(empty)");
  /** @type {(c: string, digits: number) => string} */
  const hex = (c, digits) => c.codePointAt(0).toString(16).padStart(digits, "0");
  const escape = (/** @type {string} */ c) => ({ "\n": "\\n", "\r": "\\r", "\t": "\\t" })[c] ?? `\\u${hex(c, 4)}`;
  const text =
    !json && record[`${field}_encoding`] === "base64"
      ? [...atob(data)].map((c) => hex(c, 2)).join(" ")
      : unescapeLetters(data).replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escape);
  return element("bdi", {}, cut ? `${text}…` : text);
}

/**
 * Returns the row of a record. The broker renders its detail when it is opened.
 * @param {TailRecord} record
 * @returns {HTMLElement}
 */
function rowOf(record) {
  const url = new URL(location.href);
  for (const name of ["time", "older", "newer", "order", "again"]) url.searchParams.delete(name);
  url.searchParams.set("partition", record.partition);
  url.searchParams.set("offset", record.offset);
  url.searchParams.set("limit", 1);

  const time = record.timestamp ? element("time", { dateTime: record.timestamp }, record.timestamp) : "–";
  if (record.timestamp) time.dataset.local = "millisecond";
  const summary = element("summary", { className: "mono" }, preview(record, "value"));
  if (record.value_decoded?.error) summary.prepend(element("span", { className: "badge warn" }, "Not decoded"), " ");
  const [kind, label] = { aborted: ["bad", "Aborted"], pending: ["warn", "Pending"] }[record.transaction] ?? [];
  if (label) summary.prepend(element("span", { className: `badge ${kind}` }, label), " ");
  const details = element("details", {}, summary);
  details.addEventListener("toggle", () => loadDetail(details, url.href, record.offset), { once: true });
  return element(
    "tr",
    { className: "fresh" },
    element("td", { className: "nowrap when" }, time),
    element("td", { className: "num partition" }, String(record.partition)),
    element("th", { className: "num", scope: "row" }, element("a", { href: url.href }, record.offset)),
    element("td", { className: "mono key" }, preview(record, "key")),
    element("td", {}, details),
  );
}

/**
 * @param {HTMLElement} details
 * @param {string} url the page of the record by itself
 * @param {string} offset
 */
async function loadDetail(details, url, offset) {
  try {
    const row = (await load(url)).querySelector("#rows > tr");
    if (row?.querySelector("th").textContent !== offset) throw new Error("compaction has removed it");
    details.append(row.querySelector(".detail"));
  } catch (error) {
    details.append(element("p", { className: "muted" }, `The record cannot be shown: ${error.message}.`));
  }
}

/**
 * Reads a position such as "5.9.7_3", which is offset 5 in partition 0, 9 in 1 and 3 in 7.
 * @param {string} text
 * @returns {Map<number, string | bigint>}
 */
function parseCursor(text) {
  const positions = new Map();
  let partition = 0;
  for (const item of text.split(".")) {
    const parts = item.split("_");
    if (parts.length > 1) partition = Number(parts[0]);
    positions.set(partition++, parts.at(-1));
  }
  return positions;
}

/** The live tail. It has a stream only while it is switched on and the tab is visible. */
class Tail {
  /** @type {EventSource | null} */
  stream = null;
  /** @type {HTMLElement[]} the rows that wait for the next frame, oldest first */
  waiting = [];
  on = false;

  /** @param {HTMLElement} button */
  constructor(button) {
    this.button = button;
    this.position = button.dataset.from;
    button.hidden = false;
    this.pause = document.getElementById("tail-pause");
    for (const control of [button, this.pause]) control.addEventListener("click", () => this.switch(!this.on));
    // New rows would push an opened one off the screen. The event does not bubble, so it is captured.
    const pauseIfOpened = (/** @type {Event} */ event) => {
      if (this.on && event.target.open) this.switch(false, "The live tail is paused while you look at a record.");
    };
    rows.addEventListener("toggle", pauseIfOpened, { capture: true });
    document.addEventListener("visibilitychange", () => this.connect());
  }

  /**
   * @param {boolean} on
   * @param {string} [why] what to say when it is off
   */
  switch(on, why = "The live tail is paused.") {
    if (on && !this.position) this.startAtTheEnd();
    this.on = on;
    this.pause.textContent = on ? "Pause" : "Resume";
    this.button.setAttribute("aria-pressed", on);
    this.button.classList.toggle("primary", on);
    this.report(on ? "Connecting…" : why);
    this.connect();
    if (on) rows.closest(".card").scrollIntoView();
  }

  /** Removes the rows of a page that is not the newest, with their links. */
  startAtTheEnd() {
    rows.replaceChildren();
    document.getElementById("pager")?.remove();
  }

  /** Points the link "Older" at the records below the table, which is shortened at its end as it grows. */
  dropLastRow() {
    const link = rows.lastElementChild.querySelector("th a");
    const older = document.getElementById("older");
    rows.lastElementChild.remove();
    if (!link || !older) return;
    const dropped = new URL(link.href).searchParams;
    const url = new URL(older.href);
    const positions = parseCursor(url.searchParams.get("older"));
    positions.set(Number(dropped.get("partition")), BigInt(dropped.get("offset")) + 1n);
    url.searchParams.set("older", [...positions].map(([partition, offset]) => `${partition}_${offset}`).join("."));
    older.href = url.href;
  }

  connect() {
    this.stream?.close();
    this.stream = null;
    if (!this.on || document.hidden) return;
    const url = new URL(this.button.dataset.url, location.href);
    url.searchParams.set("after", this.position);
    const stream = (this.stream = new EventSource(url));
    const on = (/** @type {string} */ name, /** @type {(data: any) => void} */ handle) =>
      stream.addEventListener(name, (event) => {
        this.position = event.lastEventId || this.position;
        handle(JSON.parse(event.data));
      });
    on("record", (record) => this.add(rowOf(record)));
    on("skipped", ({ count }) => this.skip(Number(count)));
    on("problem", ({ detail }) => this.switch(false, `The live tail has ended: ${detail}.`));
    on("status", ({ unavailable_partitions: [first, ...others] }) => {
      const more = others.length > 0 ? ` and ${others.length} more` : "";
      const gap = first ? ` Waiting for partition ${first.partition}${more}: ${first.detail}.` : "";
      this.report(`Live: new records appear at the top.${gap}`);
    });
    stream.addEventListener("error", () => {
      if (stream.readyState !== EventSource.CLOSED) this.report("The connection is lost. Trying again…");
      else this.switch(false, "The broker has refused the live tail. Reload the page to see why.");
    });
  }

  /** @param {string} state */
  report(state) {
    document.getElementById("tail-bar").hidden = false;
    document.getElementById("tail-status").textContent = state;
  }

  /** @param {number} count the records that the tail has passed over */
  skip(count) {
    const text = `Skipped ${count.toLocaleString("en")} to keep up with the newest records.`;
    this.add(element("tr", {}, element("td", { colSpan: 5, className: "muted" }, text)));
  }

  /** @param {HTMLElement} row */
  add(row) {
    if (this.waiting.push(row) > maxRows) this.waiting.shift();
    if (this.waiting.length > 1) return;
    requestAnimationFrame(() => {
      rows.prepend(...this.waiting.splice(0).reverse());
      while (rows.children.length > maxRows) this.dropLastRow();
      const count = rows.querySelectorAll(":scope > tr > th").length;
      const label = `${count.toLocaleString("en")} ${count === 1 ? "record" : "records"}`;
      document.querySelector("#pager > span")?.replaceChildren(label);
      showTable();
    });
  }
}

document.querySelectorAll("[role=search] [type=search]").forEach((input) => input.addEventListener("paste", pasteLines));
document.querySelectorAll("#tail").forEach((button) => new Tail(button));
document.querySelectorAll("#search[data-continue]").forEach(search);
