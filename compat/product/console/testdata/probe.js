// What the test calls inside a page.
globalThis.probe = {
  /**
   * Finds the first visible link, button or summary with this text.
   * @param {string} text
   * @returns {HTMLElement}
   */
  control(text) {
    const found = [...document.querySelectorAll("a, button, summary")].find(
      (element) => element.checkVisibility() && [element.textContent.trim(), element.ariaLabel].includes(text),
    );
    if (!found) throw new Error(`no link or button "${text}"`);
    return found;
  },

  /**
   * Scrolls to an element and returns a point on it.
   * @param {Element} element
   * @returns {[number, number]}
   */
  pointOf(element) {
    element.scrollIntoView({ block: "center", inline: "center" });
    const box = element.getClientRects()[0];
    return [box.x + box.width / 2, box.y + box.height / 2];
  },

  /**
   * Fills in the form of a button.
   * @param {string} button
   * @param {string[]} fields names and values in turn
   */
  fill(button, fields) {
    const form = this.control(button).form;
    for (let i = 0; i < fields.length; i += 2) {
      const field = form.elements.namedItem(fields[i]);
      if (!field) throw new Error(`the form of "${button}" has no field "${fields[i]}"`);
      field.value = fields[i + 1];
      if (field.value !== fields[i + 1]) throw new Error(`the field "${fields[i]}" does not take "${fields[i + 1]}"`);
      if (field instanceof Element) field.dispatchEvent(new Event("change", { bubbles: true }));
    }
  },

  /**
   * Sends the form of a button as a click would, and drops the response.
   * @param {string} button
   */
  async sendUnseen(button) {
    const submitter = this.control(button);
    const body = new URLSearchParams(new FormData(submitter.form, submitter));
    // A field may be named "action", which hides the property.
    await fetch(submitter.form.getAttribute("action") ?? location.href, { method: "POST", body, redirect: "manual" });
  },

  /**
   * Stops or resumes the refreshing of the page, by pretending that it is hidden.
   * @param {boolean} frozen
   */
  freeze(frozen) {
    Object.defineProperty(document, "hidden", { value: frozen, configurable: true });
  },

  /**
   * Returns what is wrong with the page as it is shown now.
   * @param {boolean} everything whether to apply the rules that depend on neither colours nor sizes
   * @returns {Promise<string[]>}
   */
  async faults(everything) {
    const visual = ["color-contrast", "link-in-text-block", "scrollable-region-focusable", "target-size"];
    const rules = everything ? { rules: { "target-size": { enabled: true } } } : { runOnly: visual };
    const { violations } = await axe.run({ ...rules, resultTypes: ["violations"], preload: false });
    const faults = violations.map(
      ({ id, nodes }) => `${id} (${nodes.length} times): ${nodes[0].html.slice(0, 200)}: ${nodes[0].failureSummary}`,
    );
    const { scrollWidth, clientWidth } = document.documentElement;
    if (scrollWidth > clientWidth) faults.push(`the page is ${scrollWidth} px wide in a window of ${clientWidth}`);
    if (document.querySelector("[data-injected]")) faults.push("text from a client has become an element");
    if (document.body.innerText.includes("\u202e")) faults.push("a client's character reverses the text around it");
    return faults;
  },
};
