/** A symbol of the console's sprite. */
export function Icon({ name }: { name: string }) {
  return (
    <svg class={name === "logo" ? undefined : "i"} aria-hidden="true">
      <use href={`#${name}`} />
    </svg>
  );
}
