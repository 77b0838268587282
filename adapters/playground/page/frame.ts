/**
 * The web UI expects an address bar and a network, and a frame in a file has neither. The build
 * puts the exports of this file in the place of the web UI's globals with the same names.
 */

/** The page and the web UI meet at the frame's element. */
export interface ConsoleFrame extends HTMLIFrameElement {
  readonly fetchAgent: typeof window.fetch;
  showPage?: (page: string) => void;
}

const frame = window.frameElement as ConsoleFrame;

export const fetch = frame.fetchAgent;

export const location = Object.assign(new URL(document.baseURI), { reload: () => window.location.reload() });

/** The address travels in the state of the real history, so the browser's Back button works. */
const change =
  (method: "pushState" | "replaceState") =>
  (state: unknown, _title: string, address = location.href): void => {
    location.href = new URL(address, location).href;
    window.history[method]({ state, address: location.href }, "");
  };

export const history = {
  get state(): unknown {
    return window.history.state?.state;
  },
  pushState: change("pushState"),
  replaceState: change("replaceState"),
};

addEventListener("popstate", () => {
  location.href = window.history.state?.address ?? document.baseURI;
});

frame.showPage = (page) => {
  history.replaceState(null, "", `${document.baseURI}dc1/${page}`);
  dispatchEvent(new PopStateEvent("popstate"));
};

// In a new tab, a link of the web UI would lead to a real agent on the user's machine.
for (const type of ["click", "auxclick"] as const)
  addEventListener(type, (event) => {
    const opensTab = event.button === 1 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    if (opensTab && (event.target as Element).closest("a[href^='/']")) event.preventDefault();
  });

// The theme that is chosen in the web UI holds for the whole page.
new MutationObserver(() => {
  frame.ownerDocument.documentElement.dataset["theme"] = document.documentElement.dataset["theme"];
}).observe(document.documentElement, { attributeFilter: ["data-theme"] });
