/** A symbol of the web UI's sprite. */
export function Icon({ name }: { name: string }) {
  return (
    <svg class={name === "logo" ? undefined : "i"} aria-hidden="true">
      <use href={`#${name}`} />
    </svg>
  );
}
