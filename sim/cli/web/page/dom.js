// Finds and makes elements. Strings only ever become text nodes, so no user's text can become markup.

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} id
 */
export function find(tag, id) {
  return /** @type {HTMLElementTagNameMap[Tag]} */ (document.querySelector(`${tag}#${id}`));
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {(Node | string)[]} children
 */
export function make(tag, properties, ...children) {
  const element = document.createElement(tag);
  Object.assign(element, properties);
  element.append(...children);
  return element;
}

/** Shows the `quoted` parts of a message as code. @param {string} text */
export function prose(text) {
  return text.split(/`([^`]*)`/).map((part, index) => (index % 2 ? make("code", {}, part) : part));
}

/** @param {string} label @param {() => void} onclick */
export function button(label, onclick, className = "") {
  return make("button", { type: "button", className, onclick }, label);
}

/** @param {string} label @param {string} text */
export function copyButton(label, text) {
  const element = button(label, async () => {
    try {
      await navigator.clipboard.writeText(text);
      element.textContent = "Copied";
      setTimeout(() => element.replaceChildren(label), 1500);
    } catch {
      // A page without HTTPS has no clipboard.
      const field = make("input", { value: text, readOnly: true, ariaLabel: label });
      element.replaceWith(field);
      field.select();
    }
  });
  return element;
}

/** Offers a text as a download. @param {string} name @param {string} text */
export function save(name, text) {
  const href = URL.createObjectURL(new Blob([text]));
  make("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Makes a frame that is as tall as its page. @param {string} title @param {string} src */
export function frame(title, src) {
  const element = make("iframe", { title, src });
  element.addEventListener("load", () => {
    const page = element.contentDocument?.documentElement;
    if (!page) return;
    page.style.overflowY = "hidden";
    new ResizeObserver(() => element.style.setProperty("height", `${page.offsetHeight + 1}px`)).observe(page);
    // The page around it takes dropped files.
    page.addEventListener("dragenter", () => document.body.classList.add("dropping"));
  });
  return element;
}

/** Shows a report as the module has rendered it. @param {string} html */
export function reportFrame(html) {
  const element = frame("Report", URL.createObjectURL(new Blob([html], { type: "text/html" })));
  element.addEventListener("load", () => {
    URL.revokeObjectURL(element.src);
    // This note sends the reader to `trial why`, for which the page has a button.
    for (const label of element.contentDocument?.querySelectorAll("dt") ?? []) {
      if (label.textContent !== "find a fix") continue;
      label.nextElementSibling?.remove();
      label.remove();
    }
  });
  return element;
}
